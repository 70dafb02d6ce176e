import { expect, test } from 'vitest'
import { AUTHORITY_RECORD } from '../src/authority-state.ts'
import { readBundle, writeBundle } from '../src/bundle.ts'
import { enroll, openIdentity } from '../src/index.ts'
import { noteOlderNodes } from '../src/older-nodes.ts'
import { openRecordDirectory, readRecord, writeRecord } from '../src/record-file.ts'
import { TRUST_RECORD } from '../src/trust-state.ts'
import { type Cluster, cluster, place } from './place.ts'

const keyIdAt = (at: number) => `sha-256:${at.toString(16).padStart(64, '0')}` as const
const requestOf = async (nodeId: string): Promise<string> => {
  using identity = await openIdentity(place(), { nodeId })
  return await identity.request()
}

/** A cluster with so many members, as tokens have admitted them. */
async function clusterOf(length: number): Promise<Cluster> {
  const made = await cluster()
  const records = openRecordDirectory(made.directory, {})
  const rights = { publicKey: 'A'.repeat(43), roles: [], domain: 'trusted', admittedAtMs: 0 } as const
  const members = Array.from({ length }, (_, at) => ({ nodeId: `n${at}`, keyId: keyIdAt(at), ...rights }))
  await writeRecord(records, TRUST_RECORD, { ...Object(readRecord(records, TRUST_RECORD)), members })
  return made
}

test('a cluster takes 16,384 members, and no more', async () => {
  const { directory, trust } = await clusterOf(16_383)
  await enroll(directory, await requestOf('last'))
  await expect(enroll(directory, await requestOf('more'))).rejects.toMatchObject({ code: 'ERR_SECURITY_LIMIT' })
  expect(trust.list().members).toHaveLength(16_384)
})

test('it grows past 10,000 only once a node has noted that none is older', async () => {
  const { directory, trust } = await clusterOf(9999)
  const last = await requestOf('last')
  const next = await requestOf('next')
  const admitWith = async (versions: Readonly<Record<string, boolean | undefined>>) => {
    await noteOlderNodes(directory, trust.list().members, { nodes: () => Object.keys(versions), isUpgraded: (node) => versions[node] })
    return enroll(directory, next)
  }
  await enroll(directory, last)
  await expect(admitWith({})).rejects.toThrow('3.4.0: let the next one join by a token')
  await expect(admitWith({ n0: true, n1: false, n2: undefined, revoked: false })).rejects.toThrow('revoke n1, n2, and then')
  // An older node stays so when gossip no longer lists it, and an upgraded one too.
  await expect(admitWith({ n0: undefined, n2: true })).rejects.toThrow('revoke n1, and then')
  await enroll(directory, last)
  expect(trust.list().members).toHaveLength(10_000)
  await admitWith({ n0: undefined, n1: true })
  expect(trust.list().members).toHaveLength(10_001)
})

test('an authority keeps 65,536 valid certificates, and expired ones only while 3.4.0 can read them all', async () => {
  const { authority, clock, directory } = await cluster()
  const records = openRecordDirectory(directory, {})
  const request = await requestOf('new')
  const { serial } = await authority.issue(request)
  const fill = (length: number, notAfterMs: number) => {
    const issued = Array.from({ length }, (_, at) => ({ nodeId: `n${at}`, keyId: keyIdAt(at), serial, notAfterMs }))
    return writeRecord(records, AUTHORITY_RECORD, { ...Object(readRecord(records, AUTHORITY_RECORD)), issued })
  }
  await fill(20_000, 0)
  await authority.issue(request)
  expect(authority.issued()).toHaveLength(1)
  await fill(65_535, clock.nowMs() + 60_000)
  await authority.issue(request)
  await expect(authority.issue(request)).rejects.toMatchObject({ code: 'ERR_SECURITY_LIMIT' })
})

test('a bundle has up to 40,000 statements and 32 MiB', () => {
  const bundleOf = (length: number) =>
    writeBundle({ cluster: 'lab', certificate: '', authorities: '', statements: Array.from({ length }, () => 'x') })
  expect(readBundle(bundleOf(40_000).padEnd(32 << 20)).statements).toHaveLength(40_000)
  for (const text of [bundleOf(40_001), bundleOf(1).padEnd((32 << 20) + 1)]) expect(() => readBundle(text)).toThrow('no bundle')
})
