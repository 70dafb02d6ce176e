import { X509Certificate } from 'node:crypto'
import { messageOf } from '@dwcp/base'
import type { Clock, Logger, TlsCredentials } from '@dwcp/interface'
import type { Network } from '../links/network.js'
import type { NodeOptions } from './node-options.js'

/** Something about a node that its operator should mend. */
interface NodeWarning {
  /** `certificate` and `authority` are about their dates, and `address` is about the one that the node announces. */
  readonly kind: 'certificate' | 'authority' | 'address'
  /** A sentence for people, with the remedy. */
  readonly message: string
}

export interface NodeWarnings extends Disposable {
  list(): readonly NodeWarning[]
}

const LOOK_MS = 10_000
/** The end of a warning is noticed sooner. */
const LOOK_AGAIN_MS = 1000
const DAY_MS = 86_400_000
/** Renewal begins when a third of the lifetime is left, so a warning at a quarter means that it has failed. */
const WARNING_SHARE = 0.25
const CERTIFICATE_WARNING_MS = 30 * DAY_MS
const AUTHORITY_WARNING_MS = 90 * DAY_MS

/** Logs each warning when it begins to hold, and when it is over. */
export function watchWarnings(
  options: NodeOptions,
  network: Network,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): NodeWarnings {
  const find = (): readonly NodeWarning[] => {
    const doubt = network.doubt()
    return [...credentialWarnings(options, clock.nowMs()), ...(doubt === undefined ? [] : [{ kind: 'address', message: doubt } as const])]
  }
  let logged: readonly NodeWarning[] = []
  let timer: Disposable | undefined
  const look = (): void => {
    const warnings = find()
    for (const { kind, message } of warnings) if (!logged.some((one) => one.message === message)) logger.warn({ kind }, message)
    for (const { kind } of logged) if (!warnings.some((one) => one.kind === kind)) logger.info({ kind }, `the ${kind} is in order again`)
    logged = warnings
    timer?.[Symbol.dispose]()
    timer = clock.after(warnings.length > 0 ? LOOK_AGAIN_MS : LOOK_MS, look)
  }
  look()
  return { list: () => logged, [Symbol.dispose]: () => timer?.[Symbol.dispose]() }
}

export function credentialWarnings({ tls, membership }: Pick<NodeOptions, 'tls' | 'membership'>, nowMs: number): readonly NodeWarning[] {
  if (tls === undefined) return []
  const renew = membership === undefined ? 'replace it' : 'start a node that holds the authority, which renews it'
  try {
    const { cert, ca }: TlsCredentials = 'credentials' in tls ? tls.credentials() : tls
    const own = faultOf(new X509Certificate(cert), nowMs, CERTIFICATE_WARNING_MS)
    const authorities = [
      ...Buffer.from(ca)
        .toString()
        .matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g),
    ]
    const faults = authorities.map(([pem]) => faultOf(new X509Certificate(pem), nowMs, AUTHORITY_WARNING_MS))
    const rotate = membership === undefined ? 'replace it' : 'run "dwcp trust rotate" before it ends'
    const warnings: NodeWarning[] = []
    if (own !== undefined) warnings.push({ kind: 'certificate', message: `the certificate of this node ${own} ${renew}` })
    if (faults.length > 0 && !faults.includes(undefined))
      warnings.push({ kind: 'authority', message: `the certificate of the authority ${faults[0]} ${rotate}` })
    return warnings
  } catch (error) {
    return [{ kind: 'certificate', message: `the certificate of this node cannot be read: ${messageOf(error)}` }]
  }
}

function faultOf({ validFrom, validTo }: X509Certificate, nowMs: number, warningMs: number): string | undefined {
  const [from, to] = [new Date(validFrom), new Date(validTo)]
  const orClock = "by this host's clock, so no new connection is possible: correct the clock, or"
  if (nowMs < from.getTime()) return `is not valid before ${from.toISOString()} ${orClock}`
  if (nowMs > to.getTime()) return `expired on ${to.toISOString()} ${orClock}`
  const isEnding = to.getTime() - nowMs < Math.min(warningMs, WARNING_SHARE * (to.getTime() - from.getTime()))
  return isEnding ? `ends on ${to.toISOString()}, after which no new connection is possible:` : undefined
}
