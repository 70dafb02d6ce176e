import { X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { nodeDisk } from '../src/disk.ts'
import * as security from '../src/index.ts'
import { place } from './place.ts'

const { acceptAuthority, enroll, foundCluster, installBundle, openAuthority, openIdentity, openTrustStore, revokeMember } = security
const DAY_MS = 86_400_000

const contentOf = (directory: string): unknown =>
  existsSync(directory) && readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')])

test('a change of trust or identity that is refused changes no file', async () => {
  const home = place()
  const foreign = place()
  const a = place()
  const waiting = place()
  const missing = join(place(), 'missing')
  await foundCluster(home, { cluster: 'lab', nodeId: 'op' })
  await foundCluster(foreign, { cluster: 'lab', nodeId: 'op' })
  using trust = await openTrustStore(home)
  using member = await openIdentity(a, { nodeId: 'a' })
  using newcomer = await openIdentity(waiting, { nodeId: 'b' })
  using namesake = await openIdentity(place(), { nodeId: 'c' })
  const request = await newcomer.request()
  const authority = await openAuthority(home)
  await installBundle(a, (await enroll(home, await member.request())).bundle)
  await authority.issue(await (await openIdentity(place(), { nodeId: 'c' })).request())
  const { token } = await trust.invite()
  const joining = await newcomer.joinRequest(token)
  const taken = await namesake.joinRequest(token)
  const later = { clock: new ManualClock(Date.now() + 6 * 366 * DAY_MS) }
  // This bundle has news for a, and a certificate for another node.
  const { bundle } = await enroll(home, await (await openIdentity(place(), { nodeId: 'd' })).request())
  const foreignBundle = (await enroll(foreign, await member.request())).bundle
  const foreignShare = await security.shareAuthority(foreign, 'a')
  const full = {
    disk: {
      ...nodeDisk,
      create: (path: string) => (path.includes('.authority.') ? Promise.reject(new Error('full')) : nodeDisk.create(path)),
    },
  }

  const changes: Record<string, () => Promise<unknown>> = {
    'found with a bad name': () => foundCluster(missing, { cluster: 'no name', nodeId: 'x' }),
    'found twice': () => foundCluster(home, { cluster: 'lab' }),
    'identity with a bad name': () => openIdentity(missing, { nodeId: 'no name' }),
    'enroll for too short a time': () => enroll(home, request, { lifetimeMs: 1 }),
    'enroll by a token for too short a time': () => enroll(home, joining, { lifetimeMs: 1 }),
    'enroll by a token under a certified name': () => enroll(home, taken),
    'enroll without an authority': () => enroll(missing, request),
    'enroll by an expired authority': () => enroll(home, request, later),
    'enroll on a full disk': () => enroll(home, request, full),
    'invite with too many roles': () => trust.invite({ roles: Array.from({ length: 17 }, (_, n) => `r${n}`) }),
    'invite to an unknown domain': () => trust.invite({ domain: 'Trusted' as never }),
    'accept a forged statement after a good one': async () => (await openTrustStore(a)).accept([...trust.statements(), 'forged']),
    'revoke a stranger': () => revokeMember(home, 'nobody'),
    'revoke by an expired authority': () => revokeMember(home, 'a', later),
    'revoke on a full disk': () => revokeMember(home, 'a', full),
    'rotate an expired authority': () => security.rotateAuthority(home, later),
    'install where there is no identity': () => installBundle(missing, bundle),
    'install a first bundle for another node': () => installBundle(waiting, bundle),
    'install a later bundle for another node': () => installBundle(a, bundle),
    'install a bundle of another authority': () => installBundle(a, foreignBundle),
    'share with a stranger': () => security.shareAuthority(home, 'nobody'),
    'accept what was shared with another': async () => acceptAuthority(a, await security.shareAuthority(home, 'd')),
    'accept another authority': () => acceptAuthority(a, foreignShare),
  }
  const before = [home, a, waiting, missing].map(contentOf)
  for (const [name, change] of Object.entries(changes)) {
    await expect(change(), name).rejects.toThrow(/./)
    expect([home, a, waiting, missing].map(contentOf), name).toEqual(before)
  }
})

test('the eighth rotation is refused whole, and an expired key is kept while there is room', async () => {
  const home = place()
  const clock = new ManualClock(Date.now())
  await foundCluster(home, { cluster: 'lab', clock })
  const authority = await openAuthority(home, { clock })
  const operator = new X509Certificate(authority.certificates()[0] ?? '').publicKey
  clock.jump(4 * 366 * DAY_MS)
  await security.rotateAuthority(home, { clock })
  clock.jump(2 * 366 * DAY_MS)
  await security.rotateAuthority(home, { clock })
  expect(await security.authoritySigner(home, [operator.export({ type: 'spki', format: 'der' }).toString('base64')])).toBeDefined()
  while (authority.certificates().length < 8) await authority.rotate()
  const before = contentOf(home)
  await expect(authority.rotate()).rejects.toMatchObject({
    code: 'ERR_SECURITY_LIMIT',
    message: expect.stringContaining('the oldest ends on'),
  })
  expect(contentOf(home)).toEqual(before)
})
