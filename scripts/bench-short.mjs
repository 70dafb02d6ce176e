// Runs the benchmarks in their short form. Its times mean nothing, but the benchmarks must work, be correct and keep their deterministic
// limits. With --share, as CI runs it, the slow suites take turns from commit to commit.
import { join } from 'node:path'
import { seedOfRun } from './seed.mjs'
import { sideBySide } from './side-by-side.mjs'
import { capture, root, show } from './workspace.mjs'

/** Suites of more than half a minute. One runs with each commit. They come first, so that no core waits for them. */
const SLOW = ['wan', 'placement', 'choice', 'forecast', 'consensus', 'migration', 'machines', 'soak', 'flags']

const benchmarks = join(root, 'benchmarks')
if (show('pnpm', ['--silent', 'run', 'build'], { cwd: benchmarks }) !== 0) process.exit(1)
const harness = join(benchmarks, 'dist', 'harness', 'main.js')
const listed = capture(process.execPath, [harness, '--list'])
  .split('\n')
  .flatMap((line) => /^\S+/.exec(line) ?? [])
const drawn = process.argv.includes('--share') ? [SLOW[Number(seedOfRun()) % SLOW.length]] : SLOW
const suites = [...drawn, ...listed.filter((suite) => !SLOW.includes(suite))]
process.exitCode = await sideBySide(suites.map((suite) => ({ name: suite, command: [process.execPath, harness, suite, '--short'] })))
