import { readFile, stat } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { checkInteger, checkObject, checkSignal, checkString, packageFolder } from '@dwcp/base'
import { ProgramError } from '../messages/program-error.js'
import { cached } from './build-cache.js'
import { type Bundle, bundle } from './bundle.js'
import { withDeclarations } from './declarations.js'
import { entryDigestOf } from './entry-digest.js'
import { withEnvIfUsed } from './env-use.js'
import { hiddenMembersOf } from './hidden-members.js'
import { withLineTable } from './line-table.js'
import { describeMigrations } from './migration-digests.js'
import { formerlyIgnoredIn, partsFor } from './parts.js'
import { snapshot } from './snapshot.js'
import { readSyntax } from './syntax.js'
import { writeModule } from './write-module.js'

/** The options of {@link buildProgram}. The limits become part of the module. @public */
export interface BuildOptions {
  /** The most memory that the program, or each object of a class that sleeps, may have, from 16 MiB to 2 GiB. A call that needs more fails. @defaultValue 256 MiB */
  readonly maxHeapBytes?: number | undefined
  /**
   * How many calls and rounds of loops the program may run without waiting. Beyond that it counts as an endless loop.
   *
   * @defaultValue 50 million, which take a few seconds
   */
  readonly maxSteps?: number | undefined
  /**
   * Hears of each global that a library or the class uses and a program lacks, with its file and line. A call that comes there throws.
   *
   * @defaultValue `process.emitWarning`
   */
  readonly onWarning?: ((warning: string) => void) | undefined
  /** Hears the path of each file just before it is read, also in a build that fails. A watcher builds again when one of them changes. */
  readonly onFile?: ((path: string) => void) | undefined
  /**
   * A folder in which built modules are kept, up to 256 MiB. One is used again only if the content of all files, the options and the builder
   * are the same, and no other user can have written it. Windows keeps none.
   *
   * @defaultValue each call builds
   */
  readonly cacheFolder?: string | undefined
  readonly signal?: AbortSignal | undefined
}

/** All that a module is made from. */
interface Ingredients {
  readonly name: string
  readonly bundled: Bundle
  readonly code: string
  readonly importsEnv: boolean
  readonly parts: readonly string[]
  readonly scripts: readonly string[]
  readonly engine: Uint8Array
  readonly maxHeapBytes: number
  readonly maxSteps: number
}

/** Whether a file's name is that of source code, which {@link buildProgram} takes, and not that of a module. @public */
export function isProgramSource(file: string): boolean {
  checkString('file', file)
  return /\.([cm]?[jt]s|[jt]sx)$/i.test(file)
}

/**
 * Builds a file whose default export is a class into a WebAssembly module, which a node runs as any other. The file's imports are bundled,
 * its top level runs now, and its constructor runs on the node. The same files give the same bytes. Types are not checked.
 *
 * @public
 * @throws `ERR_PROGRAM_BUILD`, whose message has the file, the line and what to do instead.
 * @example
 * ```ts
 * import { buildProgram } from '@dwcp/program'
 * const module = await buildProgram('room.ts')
 * ```
 */
export async function buildProgram(file: string | URL, options: BuildOptions = {}): Promise<Uint8Array> {
  if (!(file instanceof URL)) checkString('file', file)
  checkObject('options', options)
  const { maxHeapBytes = 256 << 20, maxSteps = 50_000_000, cacheFolder, signal, onWarning = emitWarning, onFile = () => {} } = options
  checkInteger('maxHeapBytes', maxHeapBytes, { min: 16 << 20, max: 2 ** 31 })
  checkInteger('maxSteps', maxSteps, { min: 100_000 })
  if (cacheFolder !== undefined) checkString('cacheFolder', cacheFolder)
  checkSignal(signal)
  if (typeof onWarning !== 'function') throw new TypeError('"onWarning" must be a function')
  if (typeof onFile !== 'function') throw new TypeError('"onFile" must be a function')
  signal?.throwIfAborted()
  const path = file instanceof URL ? fileURLToPath(file) : resolve(file)
  if (!(await stat(path).catch(() => undefined))?.isFile()) throw new ProgramError('ERR_PROGRAM_BUILD', `there is no file ${path}`)
  if (!isProgramSource(path)) throw new ProgramError('ERR_PROGRAM_BUILD', `${basename(path)} is no source; its name must end in .ts or .js`)
  const bundled = await bundle(path, onFile)
  const { code, importsEnv } = withEnvIfUsed(bundled.code)
  for (const warning of bundled.warnings) onWarning(warning)
  const parts = partsFor(code)
  const scripts = await Promise.all(['runtime', ...parts].map(async (name) => String(await guestFile(`${name}.js`))))
  const engine = await guestFile('engine.wasm')
  signal?.throwIfAborted()
  const ingredients = { name: basename(path), bundled, code, importsEnv, parts, scripts, engine, maxHeapBytes, maxSteps }
  return cacheFolder === undefined ? makeModule(ingredients) : cached(cacheFolder, ingredients, makeModule)
}

/** It must read no file and nothing else of this machine, since the cache knows a module by its ingredients. */
async function makeModule(ingredients: Ingredients): Promise<Uint8Array> {
  const { name, bundled, code, importsEnv, parts, scripts, engine, maxHeapBytes, maxSteps } = ingredients
  const { map, source } = bundled
  const lined = withLineTable(withDeclarations(code, bundled, await hiddenMembersOf(code, bundled)), map)
  const { memory, sleeps, migrations, acceptedChanges } = await snapshot(engine, { scripts, name, ...lined, maxHeapBytes, maxSteps })
  const subtle = formerlyIgnoredIn(code)
  const syntax = sleeps || migrations?.length ? await readSyntax(code, map) : undefined
  const entry =
    syntax && sleeps ? entryDigestOf(code, syntax, bundled.main, [engine, ...scripts, `${maxHeapBytes} ${maxSteps}`]) : undefined
  const described = syntax ? describeMigrations(syntax, migrations ?? []) : []
  return writeModule(engine, memory, {
    source,
    importsEnv,
    sleeps,
    importsCrypto: parts.includes('subtle'),
    subtle,
    acceptedChanges,
    entry,
    // A list that is computed may be empty by mistake.
    hasEmptyList: migrations?.length === 0 && /\bmigrations"?\s*[=,]\s*\{\s*\}/.test(code),
    migrations: described,
  })
}

function emitWarning(warning: string): void {
  process.emitWarning(warning, 'DwcpWarning')
}

function guestFile(name: string): Promise<Buffer> {
  const folder = packageFolder(import.meta.url, '@dwcp/program')
  if (folder === undefined) throw new Error('the files of @dwcp/program are not where they were installed; leave it out of your bundle')
  return readFile(join(folder, 'dist', 'guest', name))
}
