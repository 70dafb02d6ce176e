// Tries what depends on the system beside the other checks: the lock of a directory, the control pipe, a drain, and the refusal of machines.
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { openJournal } from '@dwcp/migration'
import { DWCP, run, start } from './processes.mjs'

const refusal = async (...words) => {
  const { status, text } = await start(DWCP, ...words).ended
  assert.notEqual(status, 0, text)
  return text
}

const b = start(DWCP, 'node', '--node-id', 'b', '--dir', 'command/b', '--listen', '127.0.0.1:0')
const [, seed] = await b.prints(/listens on (\S+),/)
const a = start(DWCP, 'run', 'counter.wasm', '--durable', '--node-id', 'a', '--dir', 'command/a', '--join', seed)
await a.prints(/counter runs here/)
await assert.rejects(openJournal('command/a/ownership'), { code: 'ERR_MIGRATION_JOURNAL_LOCKED' })
assert.equal(await run(DWCP, 'call', 'counter', 'add', '2', '--dir', 'command/a'), '2\n')
// Windows has no SIGTERM that a node could catch, so this is how a script stops one there.
assert.match(await run(DWCP, 'drain', '--dir', 'command/a'), /counter runs on b/)
await a.kill()
assert.equal(await run(DWCP, 'call', 'counter', 'add', '3', '--dir', 'command/b'), '5\n')
await b.kill()

assert.match(await refusal('node', '--dir', 'command/m', '--machines', '.'), /virtual machines need Linux, and this is (Windows|macOS)/)
const { fit, checks } = JSON.parse(await run(DWCP, 'doctor', '--dir', 'command', '--json'))
assert.equal(fit, true)
assert.doesNotMatch(JSON.stringify(checks), /apt-get/)

// A journal that has grown is replaced while it is in use.
const WRITES = 1000
const reason = 'x'.repeat(500)
const journal = await openJournal('command/journal')
for (let epoch = 1; epoch <= WRITES; epoch++)
  await journal.write({ workload: 'w', lineage: 'l', epoch, refused: [], state: 'ended', reason })
await journal.close()
assert.ok(statSync('command/journal/ownership.journal').size < WRITES * reason.length)
const again = await openJournal('command/journal')
assert.equal(again.get('w').epoch, WRITES)
await again.close()
console.log('a node is locked, called and drained; a journal is rewritten; machines are refused')
