import { X509Certificate } from 'node:crypto'
import type { CredentialSource, TlsCredentials } from '@dwcp/interface'
import { messageOf } from '../error-text.js'

interface Credentials {
  readonly tls?: TlsCredentials | CredentialSource | undefined
  readonly membership?: string | undefined
}

interface CredentialWarning {
  readonly kind: 'certificate' | 'authority'
  /** A sentence for people, with the remedy. */
  readonly message: string
}

interface Parsed extends Pick<TlsCredentials, 'cert' | 'ca'> {
  readonly certificate: X509Certificate
  readonly authorities: readonly X509Certificate[]
}

const DAY_MS = 86_400_000
/** Renewal begins when a third of the lifetime is left, so a warning at a quarter means that it has failed. */
const WARNING_SHARE = 0.25
const CERTIFICATE_WARNING_MS = 30 * DAY_MS
const AUTHORITY_WARNING_MS = 90 * DAY_MS

/** The credentials that hold now. An identity has new ones after each renewal. */
export const credentialsOf = (tls: TlsCredentials | CredentialSource): TlsCredentials => ('credentials' in tls ? tls.credentials() : tls)

const parsedCredentials = new WeakMap<object, Parsed>()

/** A node looks at its certificates every few seconds, and parsing them would be much of what it does at rest. */
function parsedOf(tls: TlsCredentials | CredentialSource): Parsed {
  const { cert, ca } = credentialsOf(tls)
  const known = parsedCredentials.get(tls)
  if (known?.cert === cert && known.ca === ca) return known
  const parsed = { cert, ca, certificate: new X509Certificate(cert), authorities: certificatesIn(Buffer.from(ca).toString()) }
  parsedCredentials.set(tls, parsed)
  return parsed
}

/** Says which certificates end soon or are out of date. With a `membership`, the remedies are those of a cluster's own authority. */
export function credentialWarnings({ tls, membership }: Credentials, nowMs: number): readonly CredentialWarning[] {
  if (tls === undefined) return []
  const renew = membership === undefined ? 'replace it' : 'start a node that holds the authority, which renews it'
  try {
    const { certificate, authorities } = parsedOf(tls)
    const own = faultOf(certificate, nowMs, CERTIFICATE_WARNING_MS)
    const ofAuthority = faultOfAll(authorities, nowMs)
    const rotate = membership === undefined ? 'replace it' : 'run "dwcp trust rotate" before it ends'
    const warnings: CredentialWarning[] = []
    if (own !== undefined) warnings.push({ kind: 'certificate', message: `the certificate of this node ${own} ${renew}` })
    if (ofAuthority !== undefined)
      warnings.push({ kind: 'authority', message: `the certificate of the authority ${ofAuthority} ${rotate}` })
    return warnings
  } catch (error) {
    return [{ kind: 'certificate', message: `the certificate of this node cannot be read: ${messageOf(error)}` }]
  }
}

/** Says why none of these authorities (PEM) will do for long. The remedy can follow the text. */
export const authorityFault = (pem: string, nowMs: number): string | undefined => faultOfAll(certificatesIn(pem), nowMs)

function faultOfAll(authorities: readonly X509Certificate[], nowMs: number): string | undefined {
  const faults = authorities.map((one) => faultOf(one, nowMs, AUTHORITY_WARNING_MS))
  return faults.includes(undefined) ? undefined : faults[0]
}

/**
 * Says why a server's chain (PEM) will not do for long. The remedy can follow the text.
 *
 * @param isRenewed - Whether something is known to renew it. If not, its last day is reported however short its life is.
 */
export function chainFault(pem: string, nowMs: number, isRenewed: boolean): string | undefined {
  const faults = certificatesIn(pem).map((one) => faultOf(one, nowMs, CERTIFICATE_WARNING_MS, isRenewed ? 0 : DAY_MS))
  return faults.find((fault) => fault !== undefined)
}

const certificatesIn = (pem: string): readonly X509Certificate[] =>
  Array.from(pem.matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g), ([block]) => new X509Certificate(block))

function faultOf({ validFrom, validTo }: X509Certificate, nowMs: number, warningMs: number, leastMs = 0): string | undefined {
  const from = new Date(validFrom)
  const to = new Date(validTo)
  const orClock = "by this host's clock, so no new connection is possible: correct the clock, or"
  if (nowMs < from.getTime()) return `is not valid before ${from.toISOString()} ${orClock}`
  if (nowMs > to.getTime()) return `expired on ${to.toISOString()} ${orClock}`
  const isEnding = to.getTime() - nowMs < Math.max(leastMs, Math.min(warningMs, WARNING_SHARE * (to.getTime() - from.getTime())))
  return isEnding ? `ends on ${to.toISOString()}, after which no new connection is possible:` : undefined
}
