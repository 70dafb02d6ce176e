import type { ClusterId, KeyId, NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { isValidAt, readAuthority } from './chain.js'
import { securityError } from './errors.js'
import type { RecordKind } from './record-file.js'
import { KeyIdText, Name, Serial, Text } from './statements.js'

/** The authority's record of a certificate that it has issued. */
export interface IssuedCertificate {
  readonly nodeId: NodeId
  readonly keyId: KeyId
  readonly serial: string
  readonly notAfterMs: number
  /** Set when the certificate or its key was revoked. The scope `key` concerns all certificates of the key, which gets no other. */
  readonly revoked?: { readonly atMs: number; readonly scope: 'certificate' | 'key' }
}

const ISSUED_MAX = 65_536
/** The most that 3.4.0 reads. Expired certificates never make a list longer than this. */
const DROP_EXPIRED_FROM = 20_000
export const GENERATIONS_MAX = 8

/** One key of the authority. Each rotation adds one. */
export interface Generation {
  readonly generation: number
  readonly privateKey: string
  readonly certificate: string
  /** This authority's certificate, signed by its predecessor. */
  readonly cross?: string
  /** The signed statements in which this authority and its predecessor confirm each other. */
  readonly statements: readonly string[]
}

/** The authority's file. Generations are sorted from new to old. */
export interface AuthorityState {
  readonly cluster: ClusterId
  readonly generations: readonly Generation[]
  readonly issued: readonly IssuedCertificate[]
}

export const GenerationSchema: v.GenericSchema<unknown, Generation> = v.strictObject({
  generation: v.pipe(v.number(), v.integer(), v.minValue(1)),
  privateKey: Text,
  certificate: Text,
  cross: v.exactOptional(Text),
  statements: v.array(Text),
})
const IssuedSchema: v.GenericSchema<unknown, IssuedCertificate> = v.strictObject({
  nodeId: Name,
  keyId: KeyIdText,
  serial: Serial,
  notAfterMs: v.number(),
  revoked: v.exactOptional(v.strictObject({ atMs: v.number(), scope: v.picklist(['certificate', 'key']) })),
})
const AuthoritySchema: v.GenericSchema<unknown, AuthorityState> = v.strictObject({
  cluster: Name,
  generations: v.pipe(v.array(GenerationSchema), v.minLength(1), v.maxLength(GENERATIONS_MAX)),
  issued: v.pipe(v.array(IssuedSchema), v.maxLength(ISSUED_MAX)),
})

export const AUTHORITY_RECORD: RecordKind<AuthorityState> = { name: 'authority', schema: AuthoritySchema }

/**
 * The generation that began last of those that are valid now, as in a trust store. One that was made while the clock was ahead waits for
 * its time. @throws `ERR_SECURITY_EXPIRED`
 */
export function issuingGeneration({ cluster, generations }: AuthorityState, nowMs: number): Generation {
  const [newest] = generations
    .map((generation) => ({ generation, certificate: readAuthority(generation.certificate, cluster) }))
    .filter(({ certificate }) => isValidAt(certificate, nowMs))
    .sort((a, b) => Date.parse(b.certificate.validFrom) - Date.parse(a.certificate.validFrom))
  if (newest !== undefined) return newest.generation
  const text = `the authority itself is not valid at ${new Date(nowMs).toISOString()}: correct the clock, or make a new cluster if it is right`
  throw securityError('ERR_SECURITY_EXPIRED', text)
}

/** Refuses a revoked key, and a name for which another key has a valid certificate. */
export function checkNameAndKey(
  state: AuthorityState,
  { nodeId, keyId }: Pick<IssuedCertificate, 'nodeId' | 'keyId'>,
  nowMs: number,
): void {
  if (state.issued.some((one) => one.keyId === keyId && one.revoked?.scope === 'key'))
    throw securityError('ERR_SECURITY_REVOKED', `the key of "${nodeId}" was revoked: make a new identity in another directory`)
  const other = state.issued.find((one) => {
    return one.nodeId === nodeId && one.keyId !== keyId && one.revoked === undefined && one.notAfterMs > nowMs
  })
  if (other !== undefined)
    throw securityError('ERR_SECURITY_NAME_TAKEN', `"${nodeId}" has a certificate for ${other.keyId}: revoke it first`)
}

/** Gives the list with room for another certificate. A long one first loses the expired certificates that were not revoked. */
export function dropExpired(issued: AuthorityState['issued'], nowMs: number): AuthorityState['issued'] {
  if (issued.length < DROP_EXPIRED_FROM) return issued
  const live = issued.filter(({ notAfterMs, revoked }) => notAfterMs > nowMs || revoked !== undefined)
  if (live.length < ISSUED_MAX) return live
  throw securityError('ERR_SECURITY_LIMIT', `there are ${ISSUED_MAX} valid certificates, and no more are allowed: wait until some expire`)
}
