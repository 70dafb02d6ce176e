// Renews a certificate over a connection of its own, on which the caller shows none. So it works after the certificate has expired. The
// format is in docs/internals/wire/trust.md.

import { X509Certificate } from 'node:crypto'
import { type Enroll, requestEnrollment } from '@dwcp/amst/sessions'
import { checkObject, checkSignal, LinkedAbort, messageOf, readAddress, writeAddress } from '@dwcp/base'
import { type Address, type Clock, DwcpError, isDwcpError, systemClock } from '@dwcp/interface'
import { hasAuthority, type Installation, installBundle, type NodeTrust, openIdentity, openTrustStore } from '@dwcp/security'
import * as v from 'valibot'
import { isLoopback } from '../links/advertised-address.js'
import { parseAddress } from '../links/peer-directory.js'
import type { CertificateIssuer } from './certificate-issuer.js'
import type { MembershipContext } from './membership-transport.js'

/** The options of {@link renewCertificate}. */
export interface RenewOptions {
  /** `'require'` allows only the post-quantum key exchange, as it does for a node. */
  readonly postQuantum?: 'require'
  readonly signal?: AbortSignal
  readonly clock?: Clock
}

interface RequestParts extends Pick<MembershipContext, 'clock' | 'directory' | 'identity' | 'postQuantum' | 'trust'> {
  readonly signal: AbortSignal | undefined
}

const PREFIX = 'dwcp-renew-1 '
const DOMAIN = 'certificate-renewal'
const OTHERS_MAX = 1024
const ANSWER_MS = 10_000
/** Certificates begin this much before they are issued, so clocks that differ by less do no harm. */
const SKEW_MS = 300_000

const TimeMs = v.pipe(v.number(), v.minValue(0), v.maxValue(8.64e15))
const Request = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ nodeId: v.string(), nowMs: TimeMs, request: v.string(), signature: v.string() }),
)
const Answer = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    nowMs: TimeMs,
    bundle: v.optional(v.string()),
    refusal: v.optional(v.pipe(v.string(), v.maxLength(1000))),
    others: v.optional(v.pipe(v.array(v.pipe(v.string(), v.maxLength(300))), v.maxLength(OTHERS_MAX)), []),
  }),
)

/**
 * Gets a new certificate for the identity in `directory` from a node or server that holds the authority, and installs it. The old one may
 * have expired; the key must still be admitted there. A running node does this by itself.
 *
 * @throws `ERR_SECURITY_NOT_ADMITTED` if the key is unknown there or revoked; `ERR_SECURITY_MISSING` if that listener gives no certificate;
 * `ERR_SECURITY_EXPIRED` if the two clocks differ too much; what `requestEnrollment` and {@link installBundle} throw.
 * @public
 */
export async function renewCertificate(directory: string, address: Address | string, options: RenewOptions = {}): Promise<Installation> {
  checkObject('options', options)
  checkSignal(options.signal)
  const { clock = systemClock, postQuantum, signal } = options
  using trust = await openTrustStore(directory, { clock })
  using identity = await openIdentity(directory, { clock })
  const text = typeof address === 'string' ? address : writeAddress(address)
  return await renewAt(text, { directory, identity, trust, clock, postQuantum, signal })
}

/** @param onOthers - Gets the addresses that a member without the authority knows. */
export async function renewAt(
  address: string,
  { directory, identity, trust, clock, postQuantum, signal }: RequestParts,
  onOthers?: (others: readonly string[]) => void,
): Promise<Installation> {
  const to = parseAddress(address)
  using limit = new LinkedAbort(signal).abortAfter(clock, ANSWER_MS, () => new DwcpError('ERR_AMST_TIMEOUT', `${address} did not answer`))
  let isMember = false
  const text = await requestEnrollment(to, {
    postQuantum,
    signal: limit.signal,
    // The request has no secret, and the bundle is verified by itself. So any listener may be asked.
    async request(chain, binding) {
      isMember = wasMember(trust, chain)
      const signature = Buffer.from(await identity.sign(DOMAIN, binding)).toString('base64url')
      return PREFIX + JSON.stringify({ nodeId: identity.nodeId, nowMs: clock.nowMs(), request: await identity.request(), signature })
    },
  }).catch((cause: unknown) => {
    const code = isDwcpError(cause) ? cause.details['peerCode'] : undefined
    if (code === 'ERR_SECURITY_NOT_ADMITTED') throw new DwcpError(code, `${address} does not know this key, or it was revoked`, { cause })
    throw code === 'ERR_AMST_TLS' || code === 'ERR_SECURITY_TOKEN'
      ? noCertificate(address, 'it is of an older version, or has no identity')
      : cause
  })
  const answer = v.safeParse(Answer, text)
  if (!answer.success) throw noCertificate(address, 'its answer cannot be read')
  const { nowMs, bundle, refusal, others } = answer.output
  const skew = skewOf(address, nowMs, clock)
  const isReachable = (other: Address | undefined): boolean => other !== undefined && (isLoopback(to) || !isLoopback(other))
  if (isMember) onOthers?.(others.filter((other) => isReachable(readAddress(other))))
  if (bundle === undefined) throw noCertificate(address, [refusal, skew].filter(Boolean).join(', and '))
  return installBundle(directory, bundle, { clock }).catch((cause: unknown) => {
    throw skew !== undefined && isDwcpError(cause, 'ERR_SECURITY_EXPIRED') ? new DwcpError(cause.code, skew, { cause }) : cause
  })
}

/** The answer of a listener that was not given `enroll`. */
export const admitNobody: Enroll = () => Promise.reject(new DwcpError('ERR_AMST_TLS', 'this listener admits no new members'))

/** Makes the option `enroll` of a listener. A caller learns nothing before it has proved the key of a member. */
export function answerRenewals(context: MembershipContext, issuer: CertificateIssuer, otherwise: Enroll | undefined): Enroll {
  const { addresses, clock, directory, logger, trust } = context
  return async (text, binding) => {
    if (!text.startsWith(PREFIX)) return (otherwise ?? admitNobody)(text, binding)
    const parsed = v.safeParse(Request, text.slice(PREFIX.length))
    if (!parsed.success) throw new DwcpError('ERR_SECURITY_SIGNATURE', 'the request for a certificate cannot be read')
    const { nodeId, nowMs, request, signature } = parsed.output
    const member = trust.membersByName().get(nodeId)
    const [isProved] = await trust.verify([
      { signer: nodeId, domain: DOMAIN, message: binding, signature: Buffer.from(signature, 'base64url') },
    ])
    if (member === undefined || !isProved) throw new DwcpError('ERR_SECURITY_NOT_ADMITTED', 'the caller has not proved the key of a member')
    const skew = skewOf(nodeId, nowMs, clock)
    if (skew !== undefined) logger.warn({ peer: nodeId }, skew)
    const answer = hasAuthority(directory)
      ? await issuer.renew(member, request).then(
          (bundle) => ({ bundle }),
          (error: unknown) => ({ refusal: messageOf(error).slice(0, 1000) }),
        )
      : { refusal: 'it does not hold the authority', others: addresses().slice(0, OTHERS_MAX).map(writeAddress) }
    return JSON.stringify({ nowMs: clock.nowMs(), ...answer })
  }
}

/** Whether a listener has a member's certificate. That one may have expired too, if the whole cluster was switched off. */
function wasMember(trust: NodeTrust, chain: readonly Uint8Array[]): boolean {
  try {
    trust.authenticate(chain, Date.parse(new X509Certificate(chain[0] ?? '').validTo))
    return true
  } catch {
    return false
  }
}

function skewOf(other: string, otherMs: number, clock: Clock): string | undefined {
  const minutes = Math.round(Math.abs(otherMs - clock.nowMs()) / 60_000)
  if (minutes * 60_000 <= SKEW_MS) return undefined
  const span =
    minutes < 120 ? `${minutes} minutes` : minutes < 2880 ? `${Math.round(minutes / 60)} hours` : `${Math.round(minutes / 1440)} days`
  return `the clock of ${other} is ${span} ${otherMs > clock.nowMs() ? 'ahead of' : 'behind'} this one: correct the wrong one`
}

const noCertificate = (address: string, why: string): DwcpError =>
  new DwcpError('ERR_SECURITY_MISSING', `${address} gives no certificate: ${why}`)
