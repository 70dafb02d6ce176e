// Runs whole nodes in virtual time: `npm run simulate -- --help`. Node cannot resolve the imports of the sources, so this bundles them first.
import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { root } from './workspace.mjs'

/** A run takes one core, and makes much garbage that dies young. Each seed runs the same code again, so V8 should keep it. */
const V8_FLAGS = ['--single-threaded', '--min-semi-space-size=32', '--max-semi-space-size=32', '--no-flush-bytecode']

const cache = join(root, 'node_modules', '.cache', 'dwcp-sim')
mkdirSync(cache, { recursive: true })
const outdir = mkdtempSync(join(cache, 'simulate-'))
buildSync({
  entryPoints: [join(root, 'packages', 'sim', 'src', 'fleet', 'main.ts')],
  outdir,
  outExtension: { '.js': '.mjs' },
  // TypeScript takes seconds to load, and is needed only when a source has changed.
  splitting: true,
  bundle: true,
  format: 'esm',
  platform: 'node',
  conditions: ['@dwcp/source'],
  external: ['esbuild', 'typescript'],
})
const child = spawn(process.execPath, [...V8_FLAGS, ...process.execArgv, join(outdir, 'main.mjs'), ...process.argv.slice(2)], {
  stdio: 'inherit',
})
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) process.on(signal, () => child.kill(signal))
child.on('exit', (code) => {
  rmSync(outdir, { recursive: true })
  process.exitCode = code ?? 1
})
