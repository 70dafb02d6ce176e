// Evaluates scripts in the engine and gives its memory. Nothing of this machine goes in, so the same scripts give the same bytes.
import { cryptoFunction, seededRandom } from '@dwcp/base'
import { ProgramError } from '../messages/program-error.js'
import type { LineTable } from './line-table.js'
import { functionsAndWeakMaps } from './live-objects.js'
import type { ListedMigration } from './migration-digests.js'
import { tryClasses } from './try-classes.js'

/** What is evaluated, and the limits that the program keeps. */
export interface SnapshotOptions {
  /** The runtime and the optional parts. */
  readonly scripts: readonly string[]
  /** The name of the user's file, for errors that have no place. */
  readonly name: string
  readonly code: string
  readonly table: LineTable
  readonly maxHeapBytes: number
  readonly maxSteps: number
}

type Exports = Record<string, (...values: number[]) => number> & { readonly memory: { readonly buffer: ArrayBuffer } }

/** Node's types do not declare it. */
declare const WebAssembly: {
  instantiate(bytes: Uint8Array, imports: object): Promise<{ readonly instance: { readonly exports: Exports } }>
}

/** It must end before V8's own stack does, which can differ between nodes. */
const STACK_BYTES = 256 << 10
/** The glue's variables lie below this, and the stack above, up to the engine's data. */
const SCRATCH_START = 4096
const SCRATCH_END = 1 << 20
const SMALLEST_BLOCK_BYTES = 128
const LARGEST_BLOCK_BYTES = 16 << 10
const WITH_STACK_TRACES = 8
const WITHOUT_SOURCE_TEXT = 16

/** @returns null as the migrations if the class has no list that runs. @throws `ERR_PROGRAM_BUILD` if the top level of the user's code throws. */
export async function snapshot(
  engine: Uint8Array,
  options: SnapshotOptions,
): Promise<{
  readonly memory: Buffer
  readonly sleeps: boolean
  readonly migrations: readonly ListedMigration[] | null
  readonly acceptedChanges: readonly string[]
}> {
  const random = seededRandom(1)
  const compute = cryptoFunction()
  const refused = (text: string): ProgramError => refusedIn(options.name, text)
  let shared = 0
  let isWatching = false
  /** What the top level sees here would be the same in every workload, for ever. */
  const watched = (what: string, value: number): number => {
    if (!isWatching) return value
    isWatching = false
    const refusal = ask('refusalOf', call('qjs_new_string', place(what), what.length))
    isWatching = true
    if (refusal !== '') throw refused(refusal)
    return value
  }
  const { instance } = await WebAssembly.instantiate(engine, {
    dwcp: {
      ...Object.fromEntries(['now', 'receive', 'reply', 'hold', 'answer', 'note', 'log', 'wake'].map((name) => [name, () => 0])),
      random: () => watched('Math.random', random()),
      crypto: (at: number, length: number) => {
        const result = compute(memory().subarray(at, at + length))
        memory().set(result, at)
        return result.length
      },
      fail: (at: number, length: number) => {
        throw refused(memory().toString('utf8', at, at + length))
      },
    },
    wasi_snapshot_preview1: {
      clock_time_get: (_id: number, _precision: bigint, at: number) => {
        memory().fill(0, at, at + 8)
        return watched('the clock', 0)
      },
      random_get: () => watched('crypto', 0),
    },
  })
  const { exports } = instance
  const memory = (): Buffer => Buffer.from(exports.memory.buffer)
  const call = (name: string, ...values: number[]): number => exports[name]?.(...values) ?? 0

  /** Copies bytes into the engine, with a zero after them. */
  function place(content: string | Uint8Array): number {
    const bytes = typeof content === 'string' ? Buffer.from(content) : content
    const at = call('malloc', bytes.length + 1)
    memory()
      .fill(0, at, at + bytes.length + 1)
      .set(bytes, at)
    return at
  }

  /** What is freed would else stay in the module. */
  function erase(at: number, length: number): void {
    memory().fill(0, at, at + length)
    call('free', at)
  }

  /** Takes every free block from the allocator and erases it. The compiler leaves much behind, which would become data of the module. */
  function eraseFreeBlocks(): void {
    const end = memory().length
    const blocks: (readonly [at: number, length: number])[] = []
    for (let length = LARGEST_BLOCK_BYTES; length >= SMALLEST_BLOCK_BYTES; length /= 2) {
      let at = call('malloc', length)
      for (; at !== 0 && at + length <= end; at = call('malloc', length)) blocks.push([at, length])
      call('free', at)
    }
    for (const [at, length] of blocks) erase(at, length)
  }

  function ask(name: string, value: number): string {
    const values = place(new Uint8Array(Uint32Array.of(value).buffer))
    const at = call('qjs_get_string', call('qjs_call', call('qjs_get_prop_string', shared, place(name)), shared, 1, values))
    return memory().toString('utf8', at, memory().indexOf(0, at))
  }

  function evaluate(script: string, name: string): void {
    const source = place(script)
    const sourceBytes = Buffer.byteLength(script)
    const lengthAt = place('1234')
    const bytecode = call('qjs_compile', source, sourceBytes, place(name), WITH_STACK_TRACES, WITHOUT_SOURCE_TEXT, lengthAt)
    erase(source, sourceBytes)
    const length = memory().readUInt32LE(lengthAt)
    const hasThrown = bytecode === 0 || call('qjs_is_exception', call('qjs_eval_bytecode', bytecode, length)) !== 0
    if (hasThrown) throw refused(ask('errorText', call('qjs_get_exception')))
    erase(bytecode, length)
  }

  /** Gives all functions and weak collections to a function of the runtime. */
  function showHeap(to: string): string {
    call('qjs_run_gc')
    const found = call('qjs_get_prop_string', shared, place('found'))
    const slot = place(new Uint8Array(8))
    for (const [index, value] of functionsAndWeakMaps(memory(), call('qjs_get_runtime_ptr')).entries()) {
      memory().set(value, slot)
      call('qjs_set_prop_uint32', found, index, slot)
    }
    return ask(to, shared)
  }

  const set = (object: number, name: string, value: number): number => call('qjs_set_prop_string', object, place(name), value)
  call('_initialize')
  // This is too large for the allocator's first segment, so it begins the one that grows.
  const firstBlock = call('malloc', 1 << 16)
  call('free', firstBlock)
  call('qjs_init')
  for (const name of Object.keys(exports).filter((one) => one.startsWith('setup:'))) {
    if (call(name, call('qjs_get_context_ptr'), call('qjs_get_runtime_ptr')) !== 0) throw new Error(`${name} has failed`)
  }
  call('qjs_set_max_stack_size', STACK_BYTES)
  shared = call('qjs_new_object')
  const lines = new Uint8Array(options.table.lines.buffer)
  const files = options.table.files.join('\n')
  const linesAt = place(lines)
  set(call('qjs_get_global'), '$dwcp', shared)
  set(shared, 'host', call('qjs_new_host_function', place('host'), 4, 0))
  set(shared, 'lines', call('qjs_new_array_buffer', linesAt, lines.length))
  set(shared, 'files', call('qjs_new_string', place(files), Buffer.byteLength(files)))
  erase(linesAt, lines.length)
  for (const script of options.scripts) evaluate(script, 'runtime.js')
  const entry = call('qjs_get_prop_string', shared, place('entry'))
  call('prepare', entry, Math.floor(options.maxHeapBytes / 65_536), options.maxSteps, firstBlock)
  call('qjs_set_interrupt_handler', 1)
  call('qjs_set_promise_rejection_handler', 1)
  showHeap('meetRuntime')
  isWatching = true
  evaluate(options.code, 'program.js')
  const failure = showHeap('meet')
  if (failure !== '') throw refused(failure)
  const tried = await tryClasses(engine, options.code, memory(), call('qjs_get_prop_string', shared, place('tryClasses')))
  ask('noteTried', call('qjs_new_string', place(tried), tried.length))
  const sleeps = ask('sleeps', shared) === 'true'
  const migrations = JSON.parse(ask('placesOfMigrations', shared))
  const acceptedChanges = JSON.parse(ask('acceptedChanges', shared))
  call('qjs_run_gc')
  eraseFreeBlocks()
  return { memory: memory().fill(0, SCRATCH_START, SCRATCH_END), sleeps, migrations, acceptedChanges }
}

/** Puts the place first, as a compiler does. */
function refusedIn(name: string, text: string): ProgramError {
  const place = /^ +at (?:.* \()?((?!node_modules\/)[^(\n]+:\d+:\d+)\)?$/m.exec(text)?.[1]
  return new ProgramError('ERR_PROGRAM_BUILD', `${place ?? name}: ${text.replace(/^Error: /, '')}`)
}
