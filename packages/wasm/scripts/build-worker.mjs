// Bundles the worker thread of a workload into dist/wasm-worker.js: one ES module, which ESM, CommonJS and tests from source start alike.
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'tsup'
import { upToDate } from './up-to-date.mjs'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')
const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const output = join(root, 'dist', 'wasm-worker.js')

// Each workload loads the worker anew, and the files of this package would take a fifth of that time.
const INLINED = '@msgpack/msgpack'

if (!upToDate([fileURLToPath(import.meta.url), join(root, 'package.json'), join(root, 'src'), join(root, '../base/src')], [output])) {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-worker-'))
  await build({
    config: false,
    // Said here, because tsup looks for the dependencies in the folder that it is started from: the addon is not found from a bundle.
    external: Object.keys(dependencies).map((name) => new RegExp(`^${name}(/|$)`)),
    noExternal: [INLINED],
    banner: { js: `/*! ${INLINED}\n${readFileSync(join(root, 'node_modules', INLINED, 'LICENSE'), 'utf8')}*/` },
    entry: { 'wasm-worker': join(root, 'src/worker/worker.ts') },
    format: ['esm'],
    outDir: folder,
    dts: false,
    splitting: false,
    silent: true,
    target: 'node26',
    treeshake: true,
    esbuildOptions(options) {
      // Tests from source need no built packages.
      options.conditions = ['@dwcp/source', 'import', 'default']
      options.mainFields = ['module', 'main']
    },
  })
  mkdirSync(dirname(output), { recursive: true })
  // Renamed into place: another test run may be starting workers from it.
  copyFileSync(join(folder, 'wasm-worker.js'), `${output}.${process.pid}`)
  renameSync(`${output}.${process.pid}`, output)
  rmSync(folder, { recursive: true })
}
