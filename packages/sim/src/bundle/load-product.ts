// Turns a checkout of DWCP into a program that simulated threads can run.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { runInThisContext } from 'node:vm'
import type { Plugin } from 'esbuild'
import type { Program } from '../system/process.js'
import { OWN_GLOBALS } from '../system/pure.js'
import { type Edit, placeOf } from './diff.js'

export interface ProductOptions {
  /** An installed and built checkout. @defaultValue this one */
  readonly root?: string | undefined
  readonly edits?: readonly Edit[] | undefined
  /** @defaultValue true; see `shareCode` */
  readonly isShared?: boolean
}

/** One version of DWCP, as it is installed on simulated hosts. */
export interface Product extends Program {
  /** Builds a class with this version's builder, outside the simulation. */
  buildClass(source: string): Buffer
}

const checkoutOf = (folder: string): string => (existsSync(join(folder, 'pnpm-workspace.yaml')) ? folder : checkoutOf(dirname(folder)))

export const THIS_CHECKOUT: string = checkoutOf(dirname(fileURLToPath(import.meta.url)))

const CACHE = join(THIS_CHECKOUT, 'node_modules', '.cache', 'dwcp-sim')
const INSTALLED = '/opt/dwcp/'
/** The files beside the code that the product reads. */
const INSTALLED_FILES = /^packages\/[\w-]+\/(package\.json|dist\/wasm-worker\.js|dist\/workloads\/[\w-]+\.wasm)$/
/** In 3.4.0, the driver of programs is a part of `@dwcp/migration`. */
const isSplit = (root: string): boolean => existsSync(join(root, 'packages', 'wasm', 'package.json'))
const entriesOf = (root: string): string => `simulated.entries = {
  dwcp: () => import('./src/main.ts'),
  'wasm-worker.js': () => import('../${isSplit(root) ? 'wasm/src' : 'migration/src/programs'}/worker/worker.ts'),
  core: () => import('@dwcp/core'),
  security: () => import('@dwcp/core/security'),
  samples: () => import('@dwcp/core/samples'),
}`
/** With this a node prompts a garbage collection, which here would be one of the whole simulator. */
const PROMPTS_COLLECTION = 'void new ArrayBuffer(PRESSURE_BYTES)'
/** Large libraries that no simulated process needs. */
const LEFT_OUT = [
  'esbuild',
  'highs',
  'chardet',
  'iconv-lite',
  '@automerge/automerge',
  '@aws-sdk/*',
  '@azure/*',
  '@google-cloud/*',
  '@opentelemetry/*',
]

/** These calls go through the simulator, which so can set options that no flag of `dwcp node` sets, and look at the node. */
const HOOKS: readonly Edit[] = [
  ['packages/dwcp/src/node/start-node.ts', 'async function', 'startNode'],
  ['packages/acp/src/wal/open-wal.ts', 'async function', 'openWal'],
  ['packages/dwcp/src/durable/keeper-options.ts', 'function', 'keeperOptions'],
  ['packages/migration/src/engine/migrator.ts', 'function', 'createMigrator'],
  ['packages/acp/src/wire/message-codec.ts', 'function', 'encodeMessage'],
  ['packages/acp/src/ownership/rules.ts', 'function', 'applyCommand'],
  ['packages/acp/src/ownership/rules.ts', 'function', 'recordAfterNodeDeath'],
  ['packages/acp/src/group/epochs/join-group.ts', 'async function', 'joinGroup'],
  ['packages/migration/src/ownership/journal.ts', 'async function', 'openJournal'],
].map(([file = '', keyword, name]) => ({
  file,
  from: `export ${keyword} ${name}(`,
  to: `export const ${name} = (...values) => simulated.hooks.${name}(${name}Itself, ...values)\n${keyword} ${name}Itself(`,
}))

/** Bundles the sources of a checkout. That takes some seconds, so the result is kept until one of them changes. */
export async function loadProduct({ root = THIS_CHECKOUT, edits = [], isShared = true }: ProductOptions = {}): Promise<Product> {
  if (!existsSync(join(root, 'packages', 'program', 'dist'))) throw new RangeError(`${root} is no built checkout of DWCP`)
  const file = join(CACHE, `${keyOf(root, edits, isShared, OWN_GLOBALS)}.js`)
  const stampOf = (inputs: readonly string[]): string => keyOf(inputs.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs))
  const kept: { inputs: string[]; stamp: string } | undefined = existsSync(`${file}on`)
    ? JSON.parse(readFileSync(`${file}on`, 'utf8'))
    : undefined
  if (kept === undefined || kept.stamp !== stampOf(kept.inputs)) {
    // An old release lacks some of these files.
    const hooks = HOOKS.filter((hook) => root === THIS_CHECKOUT || existsSync(join(root, hook.file)))
    const [{ text, sources }, { shareCode }] = await Promise.all([bundle(root, [...edits, ...hooks]), import('./share-code.js')])
    const inputs = [...sources, ...['share-code.ts', 'load-product.ts'].map((name) => join(THIS_CHECKOUT, 'packages/sim/src/bundle', name))]
    keep(file, shareCode(text, isShared))
    keep(`${file}on`, JSON.stringify({ inputs, stamp: stampOf(inputs) }))
  }
  const program: Program = runInThisContext(readFileSync(file, 'utf8'), file)(createRequire(import.meta.url))
  const programs = isSplit(root) ? 'wasm' : 'migration'
  const files = new Map<string, Buffer>()
  const remember = (key: string, make: () => Buffer): Buffer | undefined => files.get(key) ?? files.set(key, make()).get(key)
  return {
    ...program,
    installed(path) {
      const name = path.slice(INSTALLED.length).replace('packages/wasm/', `packages/${programs}/`)
      const isThere = files.has(path) || (path.startsWith(INSTALLED) && INSTALLED_FILES.test(name) && existsSync(join(root, name)))
      return isThere ? remember(path, () => readFileSync(join(root, name))) : undefined
    },
    buildClass: (source) => remember(source, () => buildClass(root, source)) ?? Buffer.alloc(0),
  }
}

async function bundle(root: string, edits: readonly Edit[]): Promise<{ text: string; sources: readonly string[] }> {
  const edited = new Map<string, string>()
  for (const edit of edits) {
    const text = edited.get(edit.file) ?? readFileSync(join(root, edit.file), 'utf8')
    const at = placeOf(edit, text)
    edited.set(edit.file, text.slice(0, at) + edit.to + text.slice(at + edit.from.length))
  }
  const plugin: Plugin = {
    name: 'edits',
    setup: (bundler) =>
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const file = relative(root, path)
        const text = edited.get(file) ?? readFileSync(path, 'utf8')
        const url = JSON.stringify(`file://${INSTALLED}${file}`)
        return { loader: 'ts', contents: text.replaceAll('import.meta.url', url).replace(PROMPTS_COLLECTION, '') }
      }),
  }
  const { build } = await import('esbuild')
  const { metafile, outputFiles } = await build({
    stdin: { contents: entriesOf(root), resolveDir: join(root, 'packages', 'cli') },
    absWorkingDir: root,
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    conditions: ['@dwcp/source'],
    supported: { 'dynamic-import': false },
    external: LEFT_OUT,
    plugins: [plugin],
    logLevel: 'error',
  })
  return { text: outputFiles[0]?.text ?? '', sources: Object.keys(metafile.inputs).map((path) => join(root, path)) }
}

function buildClass(root: string, source: string): Buffer {
  const builder = join(root, 'packages', 'program', 'dist', 'index.js')
  const path = join(CACHE, keyOf(builder, statSync(builder).mtimeMs, source), 'class.ts')
  if (!existsSync(`${path}.wasm`)) {
    keep(path, source)
    const script = `process.stdout.write(await (await import('${pathToFileURL(builder).href}')).buildProgram(process.argv[1]))`
    keep(`${path}.wasm`, execFileSync(process.execPath, ['--input-type=module', '--eval', script, path], { maxBuffer: 64 << 20 }))
  }
  return readFileSync(`${path}.wasm`)
}

const keyOf = (...values: readonly unknown[]): string => hash('sha256', JSON.stringify(values)).slice(0, 16)

/** Another test file may read the cache at the same time, and must see all of a file or nothing. */
function keep(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.${process.pid}`, content)
  renameSync(`${path}.${process.pid}`, path)
}
