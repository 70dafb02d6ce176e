import { systemClock } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import {
  acceptAuthority,
  enroll,
  foundCluster,
  installBundle,
  openIdentity,
  openTrustStore,
  revokeMember,
  rotateAuthority,
  shareAuthority,
} from '../src/index.ts'
import { chainOf, place } from './place.ts'

test('a cluster is founded, nodes join by request and by token, the authority rotates, one is revoked everywhere', async () => {
  const clock = new ManualClock(Date.now())
  const home = place()
  const own = await foundCluster(home, { cluster: 'lab', nodeId: 'op', clock })
  expect(own).toMatchObject({ cluster: 'lab' })
  await expect(foundCluster(home, { cluster: 'lab', clock })).rejects.toMatchObject({ code: 'ERR_SECURITY_EXISTS' })
  using trust = await openTrustStore(home, { clock })

  const forA = place()
  const forB = place()
  using a = await openIdentity(forA, { nodeId: 'a', clock })
  using b = await openIdentity(forB, { nodeId: 'b', clock })
  const first = await enroll(home, await a.request(), { clock, roles: ['worker'] })
  expect(first.member).toMatchObject({ nodeId: 'a', roles: ['worker'], domain: 'trusted' })
  await installBundle(forA, first.bundle, { clock })
  const { token } = await trust.invite({ nodeId: 'b', roles: ['edge'] })
  const join = await b.joinRequest(token)
  const second = await enroll(home, join, { clock })
  // The answer was lost, and the request is repeated.
  expect((await enroll(home, join, { clock })).member).toEqual(second.member)
  expect(second.member).toMatchObject({ nodeId: 'b', roles: ['edge'], domain: 'untrusted' })
  await installBundle(forB, second.bundle, { clock, token })

  // b knows a from the statements in its bundle; a gets those about b.
  using trustA = await openTrustStore(forA, { clock })
  using trustB = await openTrustStore(forB, { clock })
  expect(trustB.authenticate(chainOf(a.credentials()), clock.nowMs()).nodeId).toBe('a')
  expect(() => trustA.authenticate(chainOf(b.credentials()), clock.nowMs())).toThrow(/admitted/)
  expect(await trustA.accept(trust.statements())).toEqual([])
  expect(trustA.authenticate(chainOf(b.credentials()), clock.nowMs()).nodeId).toBe('b')

  const news = await rotateAuthority(home, { clock })
  await trustA.accept(news)
  // A renewal keeps roles and domain.
  const renewed = await enroll(home, await a.request(), { clock })
  expect(renewed.member).toMatchObject({ nodeId: 'a', roles: ['worker'] })
  await installBundle(forA, renewed.bundle, { clock })
  expect(trustA.authorities()).toHaveLength(2)
  // b does not know the new authority yet, but the chain of a leads to the one that it knows.
  expect(trustB.authorities()).toHaveLength(1)
  expect(trustB.authenticate(chainOf(a.credentials()), clock.nowMs()).nodeId).toBe('a')

  const statements = await revokeMember(home, 'a', { clock })
  expect(await revokeMember(home, 'a', { clock })).toHaveLength(1)
  expect(await trustB.accept([...news, ...statements])).toEqual([])
  for (const store of [trust, trustB]) {
    expect(() => store.authenticate(chainOf(a.credentials()), clock.nowMs())).toThrow(
      expect.objectContaining({ code: 'ERR_SECURITY_REVOKED' }),
    )
  }
  await expect(enroll(home, await a.request(), { clock })).rejects.toMatchObject({ code: 'ERR_SECURITY_REVOKED' })
  await expect(revokeMember(home, 'nobody', { clock })).rejects.toMatchObject({ code: 'ERR_SECURITY_NOT_ADMITTED' })
})

test('a second holder of the authority renews, invites and revokes, and follows a rotation', async () => {
  const home = place()
  const second = place()
  const forA = place()
  await foundCluster(home, { cluster: 'lab', nodeId: 'op' })
  using a = await openIdentity(forA, { nodeId: 'a' })
  using holder = await openIdentity(second, { nodeId: 'holder' })
  await installBundle(forA, (await enroll(home, await a.request())).bundle)
  await installBundle(second, (await enroll(home, await holder.request())).bundle)
  const shared = await shareAuthority(home, 'holder')
  expect(Buffer.from(shared.split('.')[1] ?? '', 'base64url').includes('PRIVATE KEY')).toBe(false)
  await acceptAuthority(second, shared)
  using first = await openTrustStore(home)
  using trust = await openTrustStore(second)

  // It has never issued a certificate to a.
  const revocation = await revokeMember(second, 'a')
  await first.accept(revocation)
  expect(first.list().revoked).toMatchObject([{ nodeId: 'a' }])
  using successor = await openIdentity(place(), { nodeId: 'a' })
  expect((await enroll(home, await successor.request())).member.keyId).toBe(successor.keyId)

  await trust.accept(await rotateAuthority(home))
  const { token } = await trust.invite()
  const forB = place()
  using b = await openIdentity(forB, { nodeId: 'b' })
  await installBundle(forB, (await enroll(second, await b.joinRequest(token))).bundle, { token })
  await first.accept(trust.statements())
  expect(first.authenticate(chainOf(b.credentials()), Date.now()).nodeId).toBe('b')
  await expect(rotateAuthority(second)).rejects.toThrow('newer key')
  await acceptAuthority(second, await shareAuthority(home, 'holder'))
  await first.accept(await rotateAuthority(second))
  expect(first.authorities()).toHaveLength(3)
})

test('a cluster that was founded and rotated while the clock was ahead by months works once it is right', async () => {
  const home = place()
  const forA = place()
  const ahead = { clock: new ManualClock(Date.now() + 200 * 86_400_000) }
  await foundCluster(home, { cluster: 'lab', nodeId: 'op', ...ahead })
  await rotateAuthority(home, ahead)
  using trust = await openTrustStore(home)
  using a = await openIdentity(forA, { nodeId: 'a' })
  const { token } = await trust.invite()
  await installBundle(forA, (await enroll(home, await a.joinRequest(token))).bundle, { token })
  expect(trust.authenticate(chainOf(a.credentials()), Date.now()).nodeId).toBe('a')
  using trustA = await openTrustStore(forA)
  await trustA.accept(await revokeMember(home, 'op'))
  expect(trustA.list().revoked).toMatchObject([{ nodeId: 'op' }])
})

test('an old admission does not undo a demotion, also when a clock has gone back or a renewal has come between', async () => {
  const home = place()
  const other = place()
  await foundCluster(home, { cluster: 'lab', nodeId: 'op' })
  using a = await openIdentity(place(), { nodeId: 'a' })
  using b = await openIdentity(other, { nodeId: 'b' })
  await installBundle(other, (await enroll(home, await b.request())).bundle)
  using trust = await openTrustStore(home)
  using theirs = await openTrustStore(other)
  const said: (readonly string[])[] = []
  const ahead = { ...systemClock, nowMs: () => Date.now() + 3_600_000 }
  for (const options of [
    { roles: ['admin'] },
    { roles: ['admin', 'more'], clock: ahead },
    { roles: [], domain: 'untrusted' as const },
    {},
  ]) {
    await enroll(home, await a.request(), options)
    said.push(trust.statements())
  }
  for (const store of [trust, theirs]) {
    for (const statements of said.toReversed()) expect(await store.accept(statements)).toEqual([])
    expect(store.list().members.find(({ nodeId }) => nodeId === 'a')).toMatchObject({ roles: [], domain: 'untrusted' })
  }
})
