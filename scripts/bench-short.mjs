// Runs the benchmarks in their short form. Its times mean nothing, but the benchmarks must work, be correct and keep their deterministic
// limits. With --quick, as `.ci/run --all` runs it, the slow suites are left out.
import { join } from 'node:path'
import { sideBySide } from './side-by-side.mjs'
import { capture, root, show } from './workspace.mjs'

/** Suites of about half a minute or more. They come first, so that no core waits for them. */
const SLOW = [
  'wan',
  'placement',
  'choice',
  'consensus',
  'migration',
  'machines',
  'keepers',
  'crowd',
  'fleet',
  'anywhere',
  'upgrade',
  'backup',
  'handover',
  'sockets',
  'sleepers',
  'idle',
  'ports',
]

const benchmarks = join(root, 'benchmarks')
if (show('pnpm', ['--silent', 'run', 'build'], { cwd: benchmarks }) !== 0) process.exit(1)
const harness = join(benchmarks, 'dist', 'harness', 'main.js')
const listed = capture(process.execPath, [harness, '--list'])
  .split('\n')
  .flatMap((line) => /^\S+/.exec(line) ?? [])
const suites = [...(process.argv.includes('--quick') ? [] : SLOW), ...listed.filter((suite) => !SLOW.includes(suite))]
process.exitCode = await sideBySide(suites.map((suite) => ({ name: suite, command: [process.execPath, harness, suite, '--short'] })))
