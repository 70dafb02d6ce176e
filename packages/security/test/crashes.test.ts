import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { nodeDisk } from '../src/disk.ts'
import { createAuthority, createTrustStore, installBundle, openAuthority, openIdentity, openTrustStore } from '../src/index.ts'
import { atEveryStep } from './dying-disk.ts'
import { cluster, place } from './place.ts'

test('the first start, killed at any step, leaves no identity or a whole one', async () => {
  let directory = place()
  const deaths = await atEveryStep(
    (disk) => openIdentity(directory, { nodeId: 'a', disk }),
    async () => {
      const { keyId } = await openIdentity(directory, { nodeId: 'a' })
      expect((await openIdentity(directory)).keyId).toBe(keyId)
      await onlyWhole(directory)
      directory = place()
    },
  )
  expect(deaths).toBe(6)
})

test('an admission by token, killed at any step, was or was not, and the same request then gets the same answer', async () => {
  const { trust, clock, directory } = await cluster()
  let joins = 0
  let { token } = await trust.invite()
  let joiner = await openIdentity(place(), { nodeId: 'n0', clock })
  const deaths = await atEveryStep(
    async (disk) => (await openTrustStore(directory, { clock, disk })).admit(await joiner.joinRequest(token)),
    async () => {
      const stands = trust.list().members.length
      expect([joins, joins + 1]).toContain(stands)
      expect(await trust.admit(await joiner.joinRequest(token))).toMatchObject({ keyId: joiner.keyId })
      joins += 1
      expect(trust.list().members).toHaveLength(joins)
      await onlyWhole(directory)
      token = (await trust.invite()).token
      joiner = await openIdentity(place(), { nodeId: `n${joins}`, clock })
    },
  )
  expect(deaths).toBe(6)
})

test('a revocation, killed at any step, holds or can be repeated', async () => {
  const { clock, directory, join: joinCluster } = await cluster()
  await joinCluster('a')
  const whole = readFileSync(join(directory, 'trust'))
  const { writeFileSync } = await import('node:fs')
  await atEveryStep(
    async (disk) => (await openTrustStore(directory, { clock, disk })).revoke('a'),
    async () => {
      // A store that has seen the revocation would put it back into the file of the next round.
      using trust = await openTrustStore(directory, { clock })
      if (trust.list().members.length > 0) await trust.revoke('a')
      expect(trust.list()).toMatchObject({ members: [], revoked: [{ nodeId: 'a' }] })
      await onlyWhole(directory)
      writeFileSync(join(directory, 'trust'), whole)
    },
  )
})

test('an authority, killed at any step of its making, of a certificate or of its rotation, can go on', async () => {
  const clock = new ManualClock(Date.now())
  let directory = place()
  await atEveryStep(
    (disk) => createAuthority(directory, { cluster: 'lab', clock, disk }),
    async () => {
      if (!readdirSync(directory).includes('authority')) await createAuthority(directory, { cluster: 'lab', clock })
      expect((await openAuthority(directory, { clock })).certificates()).toHaveLength(1)
      directory = place()
    },
  )
  await createAuthority(directory, { cluster: 'lab', clock })
  const a = await openIdentity(place(), { nodeId: 'a', clock })
  await atEveryStep(
    async (disk) => {
      const authority = await openAuthority(directory, { clock, disk })
      const before = authority.issued().length
      const { serial } = await authority.issue(await a.request())
      expect(authority.issued().slice(before)).toMatchObject([{ serial }])
    },
    async () => expect((await openAuthority(directory, { clock })).cluster).toBe('lab'),
  )
  await atEveryStep(
    async (disk) => (await openAuthority(directory, { clock, disk })).rotate(),
    async () => {
      const authority = await openAuthority(directory, { clock })
      await authority.issue(await a.request())
      await onlyWhole(directory)
    },
  )
})

test('an installation, killed at any step, can be repeated and leads to the same', async () => {
  const { authority, trust, clock, join: joinCluster } = await cluster()
  await joinCluster('a')
  let home = place()
  let b = await openIdentity(home, { nodeId: 'b', clock })
  let bundle = authority.bundle((await authority.issue(await b.request())).certificate, trust.statements())
  const deaths = await atEveryStep(
    (disk) => installBundle(home, bundle, { clock, disk }),
    async () => {
      expect(await installBundle(home, bundle, { clock })).toMatchObject({ nodeId: 'b', refused: [] })
      expect((await openTrustStore(home, { clock })).list().members).toHaveLength(1)
      await onlyWhole(home)
      home = place()
      await authority.revoke({ nodeId: 'b' })
      b = await openIdentity(home, { nodeId: 'b', clock })
      bundle = authority.bundle((await authority.issue(await b.request())).certificate, trust.statements())
    },
  )
  expect(deaths).toBe(12)
})

test('a store is made whole or not at all', async () => {
  const { authority, clock } = await cluster()
  let directory = place()
  const order = { cluster: 'lab', authority: authority.certificates()[0] ?? '', clock }
  await atEveryStep(
    (disk) => createTrustStore(directory, { ...order, disk }),
    async (hasDied) => {
      if (hasDied && !readdirSync(directory).includes('trust')) await createTrustStore(directory, order)
      expect((await openTrustStore(directory)).list().members).toEqual([])
      directory = place()
    },
  )
})

/** After the next successful write nothing is left of an interrupted one, and other users cannot read the files. */
async function onlyWhole(directory: string): Promise<void> {
  const { withLock } = await import('../src/record-file.ts')
  await withLock({ directory, disk: nodeDisk }, async () => undefined)
  const names = readdirSync(directory)
  for (const name of names) {
    expect(['authority', 'certificate', 'identity', 'trust']).toContain(name)
    expect(statSync(join(directory, name)).mode & 0o077).toBe(0)
  }
}
