import { randomBytes } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { foundCluster, openAuthority, openIdentity, openTrustStore } from '@dwcp/core/security'
import { expect, test } from 'vitest'
import { type BackupReport, restoreAuthority } from '../src/internal.ts'
import { Members } from './members.ts'

test('a backup has the members that were appended to the trust store', { timeout: 120_000 }, async () => {
  const members = new Members('a')
  const pathOf = (...names: readonly string[]): string => join(members.home, ...names)
  const identity = pathOf('identity')
  const to = pathOf('backups')
  const passphraseFile = pathOf('phrase')
  await foundCluster(identity, { cluster: 'lab', nodeId: 'a' })
  const authority = await openAuthority(identity)
  const admit = (nodeId: string): Promise<string> =>
    authority.admission({ nodeId, publicKey: randomBytes(32).toString('base64url'), order: 0 })
  const admissions = await Promise.all(Array.from({ length: 20 }, (_, at) => admit(`n${at}`)))
  using tls = await openIdentity(identity)
  using trust = await openTrustStore(identity)
  await trust.accept(admissions.slice(1))
  // Nothing is appended while the authority is there.
  renameSync(join(identity, 'authority'), pathOf('authority'))
  await trust.accept(admissions)
  renameSync(pathOf('authority'), join(identity, 'authority'))
  const { node } = await members.start('a', { tls, trust, membership: identity, plaintext: false })

  const { id } = (await node.operations.call('backup.run', { to })) as BackupReport
  mkdirSync(pathOf('part'), { mode: 0o700 })
  cpSync(join(to, id, 'trust'), pathOf('part', 'trust'))
  writeFileSync(passphraseFile, 'correct horse battery')
  await node.operations.call('backup.run', { to, passphraseFile })
  await restoreAuthority(pathOf('restored'), { from: to, passphraseFile, rights: 'restore' })

  expect(existsSync(join(identity, 'admissions'))).toBe(true)
  for (const name of ['part', 'restored']) {
    using copy = await openTrustStore(pathOf(name))
    expect(copy.list()).toEqual(trust.list())
  }
})
