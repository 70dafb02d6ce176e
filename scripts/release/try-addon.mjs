// Installs the tarballs of a release on this host, and checks that the addon which they hold works here and agrees with JavaScript:
// `node scripts/release/try-addon.mjs FOLDER`. It needs nothing but Node and npm, so the release workflow can run it on Alpine,
// Windows and macOS.
import { deepStrictEqual, notDeepStrictEqual } from 'node:assert'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { capture } from '../workspace.mjs'
import { tarballsOf } from './publish.mjs'

const LONGEST_STEP_MS = 300_000
/** The parts that open no library of Linux, and so must be native on every system. */
const WITHOUT_LIBRARIES = ['blake3', 'chunks', 'deltas']
const cwd = mkdtempSync(join(tmpdir(), 'dwcp-addon-'))
const run = (command, words, more) => capture(command, words, { cwd, env: { ...process.env, ...more }, timeout: LONGEST_STEP_MS })
const useAddon = (more) => JSON.parse(run(process.execPath, ['use-addon.mjs', 'room.wasm'], more))

try {
  const tarballs = tarballsOf(process.argv[2]).map(({ tarball }) => tarball)
  // Without scripts, no addon can be built in place of the one that came along.
  run('npm', ['install', '--prefix', cwd, '--ignore-scripts', '--no-audit', '--no-fund', ...tarballs])
  writeFileSync(
    join(cwd, 'room.mts'),
    'export default class Room { said = []; say(text: string) { return [...this.said, this.said.push(text)] } }',
  )
  run(join(cwd, 'node_modules', '.bin', 'dwcp'), ['build', 'room.mts'])
  copyFileSync(join(import.meta.dirname, 'use-addon.mjs'), join(cwd, 'use-addon.mjs'))
  const twins = useAddon({ DWCP_NATIVE: 'off' })
  notDeepStrictEqual(twins.inJavaScript, [])
  const native = useAddon()
  deepStrictEqual({ ...native, inJavaScript: [] }, { ...twins, inJavaScript: [] })
  const needed = process.platform === 'linux' ? twins.parts : WITHOUT_LIBRARIES
  deepStrictEqual(
    native.inJavaScript.filter((line) => needed.includes(line.split(':')[0])),
    [],
  )
  console.log(`the addon for ${twins.arch} moves a class, and agrees with JavaScript. Native: ${needed.join(', ')}`)
} finally {
  rmSync(cwd, { recursive: true, force: true })
}
