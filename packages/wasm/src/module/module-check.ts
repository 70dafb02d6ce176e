import { unsupported } from '../errors.js'
import { type ModuleTraits, moduleTraits } from './class-module.js'
import { ANY_PARAMETERS, DWCP_FUNCTIONS, WASI_FUNCTIONS, WASI_MODULE } from './host-functions.js'
import { type ModuleLayout, type ReadOptions, readModule } from './module-layout.js'

/** The names of exports that the patch adds begin with this. A module must not use it. */
export const RESERVED_PREFIX = '$dwcp.'
/** A class with migrations has an export whose name begins so, to make older nodes refuse it. */
const MIGRATIONS_MARK = `${RESERVED_PREFIX}migrations `
/** Bytes of a WebAssembly page, which is the unit of growth. */
export const WASM_PAGE_BYTES: number = 65_536
const MAX_PAGES = 65_536

const OFFERED: ReadonlyMap<string, ReadonlyMap<string, string>> = new Map([
  ['dwcp', DWCP_FUNCTIONS],
  [WASI_MODULE, WASI_FUNCTIONS],
])

const CARRIED: ReadonlySet<string> = new Set(['i32', 'i64', 'f32', 'f64'])

/** A module that follows the ABI, and whose whole state can be moved. */
export interface CheckedModule extends ModuleTraits {
  readonly bytes: Uint8Array
  readonly layout: ModuleLayout
  readonly initialPages: number
  /** The module's own maximum or the host's limit, whichever is less. */
  readonly maximumPages: number
  /** Indices of the globals that are part of the state, ascending. */
  readonly mutableGlobals: readonly number[]
}

/**
 * Parses `bytes`, and makes sure that the state consists of memory and mutable globals alone.
 *
 * @param maxMemoryBytes - The most that the memory may ever hold.
 * @throws `ERR_MIGRATION_UNSUPPORTED`, with the reason, for any other module.
 */
export function checkModule(bytes: Uint8Array, maxMemoryBytes: number, options?: ReadOptions): CheckedModule {
  const layout = readModule(bytes, options)
  checkImports(layout)
  checkExports(layout)
  const [memory, second] = layout.memories
  if (memory === undefined) throw unsupported('it has no memory')
  if (second !== undefined) throw unsupported('it has several memories')
  const maximumPages = Math.min(memory.maximumPages ?? MAX_PAGES, MAX_PAGES, Math.floor(maxMemoryBytes / WASM_PAGE_BYTES))
  if (memory.initialPages > maximumPages) {
    throw unsupported(`it begins with ${memory.initialPages} pages of 64 KiB, and ${maximumPages} are allowed here; raise maxMemoryBytes`)
  }
  const mutableGlobals: number[] = []
  for (const [index, global] of layout.globals.entries()) {
    if (!global.mutable) continue
    if (!CARRIED.has(global.type)) throw unsupported(`its mutable global ${index} is a ${global.type}, which cannot be read from outside`)
    mutableGlobals.push(index)
  }
  const traits = moduleTraits(bytes)
  if (traits.hasLaterImports) {
    checkFunction(layout, '_initialize', '->', false)
    checkFunction(layout, 'busy', '->i32', false)
  }
  // The only global of a class is its stack pointer, which is the same between any two turns.
  if (traits.sleeps) mutableGlobals.length = 0
  return { bytes, layout, initialPages: memory.initialPages, maximumPages, mutableGlobals, ...traits }
}

function checkImports(layout: ModuleLayout): void {
  for (const { module, name, signature } of layout.imports) {
    const functions = OFFERED.get(module)
    if (functions === undefined) {
      throw unsupported(
        `it imports ${module}.${name}; only functions of the modules "dwcp" and "${WASI_MODULE}" are offered, so that every input is recorded`,
      )
    }
    const offered = functions.get(name)
    if (offered === undefined)
      throw unsupported(`it imports ${module}.${name}, which does not exist; there are ${[...functions.keys()].join(', ')}`)
    if (offered !== signature && offered !== signature.replace(/.*(?=->)/, ANY_PARAMETERS))
      throw unsupported(`it imports ${module}.${name} as (${signature}); its type is (${offered})`)
  }
}

function checkExports(layout: ModuleLayout): void {
  for (const [name, { kind }] of layout.exports) {
    if (name.startsWith(RESERVED_PREFIX) && !name.startsWith(MIGRATIONS_MARK))
      throw unsupported(`it exports "${name}"; names that begin with ${RESERVED_PREFIX} are the host's`)
    if (kind === 'table') throw unsupported(`it exports the table "${name}", which could be changed from outside`)
  }
  checkFunction(layout, 'step', 'i32->i32', true)
  checkFunction(layout, 'init', '->', false)
}

/** @throws `ERR_MIGRATION_UNSUPPORTED` if the export has another type, or is required and missing. */
export function checkFunction(layout: ModuleLayout, name: string, signature: string, required: boolean): void {
  const found = layout.exports.get(name)
  if (found === undefined && !required) return
  if (found?.kind !== 'function') throw unsupported(`it does not export the function ${name} (${signature})`)
  const actual = layout.functions[found.index - layout.imports.length] ?? layout.imports[found.index]?.signature
  if (actual !== signature) throw unsupported(`its function ${name} is (${actual ?? 'missing'}), not (${signature})`)
}
