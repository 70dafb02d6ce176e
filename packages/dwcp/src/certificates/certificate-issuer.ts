import { KeyedSerialQueue } from '@dwcp/base'
import type { KeyId, NodeId, Principal } from '@dwcp/interface'
import { enroll, openAuthority, requestedBy } from '@dwcp/security'
import type { MembershipContext } from './membership-transport.js'

interface IssuerParts extends MembershipContext {
  readonly lifetimeMs: number
}

interface LastCertificate {
  readonly certificate: string
  readonly notAfterMs: number
  /** The first half of its life, by the clock that issued it. */
  readonly freshMs: readonly [from: number, until: number]
  /** When it was last given out, by the monotonic clock. */
  readonly sentMs: number
}

const RESEND_MS = 10_000

/**
 * Renews the certificates of members with the authority of a directory. A member that asks again gets the same certificate while that is
 * fresh. So a lost answer is no harm, and a member can cost the authority only one certificate in half a lifetime.
 */
export class CertificateIssuer {
  readonly #parts: IssuerParts
  readonly #last = new Map<KeyId, LastCertificate>()
  readonly #turns = new KeyedSerialQueue<KeyId>()

  constructor(parts: IssuerParts) {
    this.#parts = parts
  }

  /** Makes the bundle for a member that has proved its key. @throws TypeError with the reason for the member, and as `enroll`. */
  async renew(member: Pick<Principal, 'nodeId' | 'keyId'>, request: string): Promise<string> {
    const { nodeId, keyId } = await requestedBy(request)
    if (nodeId !== member.nodeId || keyId !== member.keyId)
      throw new TypeError('a node can request a certificate only for its own name and key')
    return this.#turns.run(keyId, async () => {
      const { clock, directory, identity, lifetimeMs, logger, trust } = this.#parts
      const authority = await openAuthority(directory, { clock })
      const revoked = trust.list().revoked.filter((one) => one.keyId === keyId)
      const newest = authority.issued().findLast((one) => one.keyId === keyId)
      // Whoever revokes a certificate does not want its key to fetch the next one by itself.
      if (
        newest === undefined ? revoked.length > 0 : newest.revoked !== undefined || revoked.some(({ serial }) => serial === newest.serial)
      )
        throw new TypeError('your last certificate was revoked: ask the operator for another')
      const bundleOf = (certificate: string): string =>
        authority.bundle(certificate, withAdmissionsOf([nodeId, identity.nodeId], trust.statements()))
      const last = this.#last.get(keyId)
      const nowMs = clock.nowMs()
      const sentMs = clock.monotonicMs()
      if (last !== undefined && last.notAfterMs === newest?.notAfterMs && nowMs >= last.freshMs[0] && nowMs < last.freshMs[1]) {
        if (sentMs - last.sentMs < RESEND_MS) throw new TypeError('your certificate is not due for renewal yet')
        this.#last.set(keyId, { ...last, sentMs })
        return bundleOf(last.certificate)
      }
      const { bundle, notAfterMs } = await enroll(directory, request, { lifetimeMs, clock })
      const { certificate } = JSON.parse(bundle)
      this.#last.set(keyId, { certificate, notAfterMs, freshMs: [nowMs, (nowMs + notAfterMs) / 2], sentMs })
      logger.info({ peer: nodeId }, 'the certificate of a member was renewed')
      return bundleOf(certificate)
    })
  }
}

/**
 * Leaves out the admissions of all other nodes, which grow with the fleet and come from any peer. A member that was away for long may
 * know no present one, so a bundle names its issuer too.
 */
function withAdmissionsOf(nodes: readonly NodeId[], statements: readonly string[]): readonly string[] {
  return statements.filter((text) => {
    const { kind, nodeId } = JSON.parse(Buffer.from(text.split('.')[1] ?? '', 'base64url').toString())
    return kind !== 'admit' || nodes.includes(nodeId)
  })
}
