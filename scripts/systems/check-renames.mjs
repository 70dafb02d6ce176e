// Tries the renames that Windows refuses: onto a folder, and of a file that somebody holds.
import assert from 'node:assert/strict'
import { closeSync, mkdirSync, openSync, readdirSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { openWal } from '@dwcp/acp'
import { restoreAuthority } from '@dwcp/control'
import { foundCluster } from '@dwcp/core/security'
import { DWCP, run, start } from './processes.mjs'

// There is no virus scanner here, but a file that is open under the new name makes a rename fail with the same error.
const wal = await openWal('renames/wal')
const log = wal.log({ cluster: 'c', group: 'g', epoch: 0 })
await log.recover()
const held = openSync('renames/wal/000000000001.snapshot', 'w')
async function* pieces() {
  yield Uint8Array.of(1, 2)
  setTimeout(() => closeSync(held), 500)
}
assert.equal((await log.store(pieces())).lengthBytes, 2)
assert.deepEqual(
  readdirSync('renames/wal').filter((name) => name.includes('snapshot')),
  ['000000000001.snapshot'],
)
await wal.close()

await foundCluster('renames/identity', { cluster: 'lab', nodeId: 'a' })
const node = start(DWCP, 'node', '--identity', 'renames/identity', '--dir', 'renames/a', '--listen', '127.0.0.1:0', '--group', 'a')
await node.prints(/listens on/)
const from = resolve('renames/backups')
const passphraseFile = resolve('renames/passphrase')
writeFileSync(passphraseFile, 'correct horse battery')
await run(DWCP, 'backup', 'run', '--to', from, '--passphrase-file', passphraseFile, '--dir', 'renames/a')
await node.kill()
mkdirSync('renames/restored/empty', { recursive: true })
await restoreAuthority('renames/restored/empty', { from, passphraseFile })
assert.deepEqual(readdirSync('renames/restored'), ['empty'])
assert.deepEqual(readdirSync('renames/restored/empty').sort(), ['authority', 'certificate', 'identity', 'trust'])
console.log('a log waits for a file that is held; the authority is restored into an empty folder')
