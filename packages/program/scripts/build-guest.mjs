// Builds what runs inside a program into dist/guest: the engine, the runtime, and the Web APIs that a program gets only if it uses them.
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { link } from './link.mjs'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')
const require = createRequire(import.meta.url)
/** These end up in users' modules. */
const CONTAINED = require('../package.json').inlinedDependencies
/** The npm package of the engine lacks the licenses of what it is compiled from. Ours is the Apache License, as that of Mbed TLS. */
const ENGINE_LICENSES = ['guest/engine-licenses.txt', '../../LICENSE']
const EXTENSIONS = ['encoding', 'url', 'crypto']

async function buildGuest() {
  const optional = readdirSync(join(root, 'guest', 'optional')).map((name) => `guest/optional/${name}`)
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: ['guest/runtime.ts', ...optional],
    entryNames: '[name]',
    outdir: 'dist/guest',
    bundle: true,
    format: 'iife',
    // For a browser, a library would only hand out the browser's own classes.
    platform: 'neutral',
    mainFields: ['module', 'main'],
    // The package says that it has no side effects, but these files set globals.
    ignoreAnnotations: true,
    // With that, the whole of @dwcp/interface would end up in each class.
    alias: { '@dwcp/interface/internal': '../interface/src/class-protocol.ts', '@dwcp/interface': '../interface/src/class-protocol.ts' },
    target: 'es2023',
    define: intlConstants(),
    minifyWhitespace: true,
    minifySyntax: true,
    write: false,
  })
  for (const { path, contents } of outputFiles) replace(path, contents)
  replace(
    join(root, 'dist', 'guest', 'LICENSES.txt'),
    [...CONTAINED.map(licenseOf), textOf('guest/intl/license.txt'), ...ENGINE_LICENSES.map(textOf)].join('\n\n'),
  )
  const engine = readFileSync(require.resolve('quickjs-wasi/quickjs.wasm'))
  const extensions = EXTENSIONS.map((name) => readFileSync(require.resolve(`quickjs-wasi/${name}.so`)))
  replace(join(root, 'dist', 'guest', 'engine.wasm'), link({ engine, extensions, glue: await compileGlue() }))
}

/** The compiler takes seconds to load, so its result is kept. */
async function compileGlue() {
  const source = join(root, 'guest', 'assembly', 'glue.ts')
  const hash = createHash('sha256')
    .update(readFileSync(source))
    .update(readFileSync(join(root, 'package.json')))
  const kept = join(root, 'node_modules', '.cache', `glue-${hash.digest('hex').slice(0, 16)}.wasm`)
  if (existsSync(kept)) return readFileSync(kept)
  const { default: asc } = await import('assemblyscript/asc')
  const flags = ['-O1', '--runtime', 'stub', '--importMemory', '--noExportMemory', '--use', 'abort=', '--outFile', 'glue.wasm']
  const { error } = await asc.main([source, ...flags], { stderr: process.stderr, writeFile: (_name, bytes) => replace(kept, bytes) })
  if (error) throw error
  return readFileSync(kept)
}

/** The tables of Intl, which scripts/intl/tables.mjs writes. */
function intlConstants() {
  const { tables } = JSON.parse(gunzipSync(readFileSync(join(root, 'guest', 'intl', 'tables.json.gz'))))
  return Object.fromEntries(Object.entries(tables).map(([name, table]) => [name, JSON.stringify(table)]))
}

function licenseOf(name) {
  const folder = join(root, 'node_modules', name)
  const file = readdirSync(folder).find((one) => /^license/i.test(one))
  return `${name}\n\n${readFileSync(join(folder, file), 'utf8')}`
}

function textOf(path) {
  return readFileSync(join(root, path), 'utf8')
}

function replace(file, bytes) {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(`${file}.${process.pid}`, bytes)
  renameSync(`${file}.${process.pid}`, file)
}

await buildGuest()
