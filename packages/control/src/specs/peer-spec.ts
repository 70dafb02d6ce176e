import { X509Certificate } from 'node:crypto'
import { checkObject } from '@dwcp/base'
import type { PeerQuota, PeerSpec } from './spec.js'

/** What a peer may run here for a tenant, or without one. Undefined if its card admits none of that. */
export function quotaOf(spec: PeerSpec, tenant: string | undefined): PeerQuota | undefined {
  checkObject('spec', spec)
  return tenant === undefined ? spec.quota : spec.tenants?.[tenant]?.quota
}

/** Whether each certificate of a card is that of an authority of the cluster which the card names. */
export function hasOwnAuthority({ authority, name }: PeerSpec): boolean {
  const pems = authority.split(/(?<=-----END CERTIFICATE-----)/).filter((pem) => pem.trim() !== '')
  try {
    const certificates = pems.map((pem) => new X509Certificate(pem))
    const isOwn = (one: X509Certificate): boolean =>
      one.ca && one.publicKey.asymmetricKeyType === 'ed25519' && one.verify(one.publicKey) && one.subjectAltName === `URI:dwcp://${name}`
    return certificates.length > 0 && certificates.every(isOwn)
  } catch {
    return false
  }
}
