// Runs the demo of `npm start` with all its workloads. It has less memory than usual, and no tight limit on the pause, to save time.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { DWCP, run } from './processes.mjs'

const printed = await run(DWCP, 'demo', '--bytes', '4MiB', '--dirty-rate', '1MiB/s', '--downtime', '5s', '--json')
const { verified, migrations, nodes } = JSON.parse(printed.trim().split('\n').at(-1))
assert.equal(verified, true)
assert.equal(migrations.length, 8)
for (const { directory } of nodes) assert.equal(existsSync(directory), false)
console.log(`${migrations.length} moves, and each answer and each state is right`)
