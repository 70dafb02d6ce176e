// Runs the first program of the README as it stands there.
import assert from 'node:assert/strict'
import { run } from './processes.mjs'

const printed = await run('move.mjs')
assert.match(printed, /^2 on b, after a pause of [\d.]+ ms\n$/)
console.log(`${process.platform}, Node ${process.version}: ${printed}`)
