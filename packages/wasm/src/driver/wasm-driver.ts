import { randomBytes } from 'node:crypto'
import { types } from 'node:util'
import { checkFunction, checkObject, checkOneOf, checkString, wrongType } from '@dwcp/base'
import { type Logger, silentLogger, type WorkloadDriver } from '@dwcp/interface'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { unsupported } from '../errors.js'
import { checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { sharedModule } from '../module/shared-modules.js'
import { wasmLimits } from '../worker/worker-limits.js'
import { Parking } from './parking.js'
import type { WasmDriverOptions, WasmRuntime } from './wasm-options.js'
import { WasmTarget } from './wasm-target.js'
import { type WasmWorkload, WorkerWasmWorkload } from './wasm-workload.js'
import { WorkerThread } from './worker-thread.js'

/**
 * A program to run, and the name of its workload.
 *
 * @public
 */
export interface WasmRunOptions {
  /** The name of the workload, the same on every node. */
  readonly id: string
  /** The WebAssembly binary, which follows docs/internals/wasm-abi.md. It is copied. */
  readonly module: Uint8Array
  /** The seed of the program's `random()`: a safe integer of at least 0. @defaultValue 48 random bits */
  readonly seed?: number
}

/**
 * The driver of WebAssembly programs.
 *
 * @public
 */
export interface WasmDriver extends WorkloadDriver, AsyncDisposable {
  readonly kind: 'wasm'
  /**
   * Loads a new workload on this node. It runs when its `start` is called.
   *
   * @throws `ERR_MIGRATION_UNSUPPORTED`, with the reason, for a module whose state could not be moved.
   */
  run(options: WasmRunOptions): Promise<WasmWorkload>
  target(): WasmTarget
  /** Frees the memory that is kept of workloads that have left. Running workloads are not affected. */
  close(): Promise<void>
}

/**
 * Runs WebAssembly programs, each in a worker thread of its own, and moves them while they run.
 *
 * @public
 * @example
 * ```ts
 * import { createWasmDriver, loadWorkload } from '@dwcp/wasm'
 * const driver = createWasmDriver()
 * const workload = await driver.run({ id: 'chain', module: await loadWorkload('hash-chain') })
 * await workload.start()
 * await workload.close()
 * ```
 */
export function createWasmDriver(options: WasmDriverOptions = {}): WasmDriver {
  checkObject('options', options)
  const limits = wasmLimits(options)
  const { logger = silentLogger, record, dirtyTracking, limitsOf, onLog, workerFile } = options
  if (record !== undefined) checkFunction('record', record)
  if (limitsOf !== undefined) checkFunction('limitsOf', limitsOf)
  if (onLog !== undefined) checkFunction('onLog', onLog)
  if (dirtyTracking !== undefined) checkOneOf('dirtyTracking', dirtyTracking, ['userfaultfd', 'compare'])
  const parking = parkingOf(options, logger)
  const close = async (): Promise<void> => parking?.close()
  let hash: Promise<Hash> | undefined
  const sharedHash = (): Promise<Hash> => {
    hash ??= loadHash()
    return hash
  }
  const runtime = { limits, logger, record, limitsOf, onLog, workerFile, dirtyTracking, maxSilentMs: limits.stopTimeoutMs }
  return {
    kind: 'wasm',
    async run(run) {
      checkObject('options', run)
      const { id } = run
      checkString('id', id)
      const { module, seed, maxMemoryBytes } = checkRun(run, runtime)
      const thread = new WorkerThread(runtime, id)
      try {
        await thread.load(module, { ...limits, maxMemoryBytes }, { seed, restoring: false, memoryBytes: 0 })
        return new WorkerWasmWorkload(runtime, { id, thread, module, hash: await sharedHash(), maxMemoryBytes, parking })
      } catch (error) {
        await thread.terminate({ kind: 'closed' })
        throw error
      }
    },
    target: () => new WasmTarget({ ...runtime, hash: sharedHash, parking }),
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Checks a program that is about to run, and copies its module. */
export function checkRun(
  { id, module, seed = randomBytes(6).readUIntBE(0, 6) }: WasmRunOptions,
  { limits, limitsOf }: WasmRuntime,
): { readonly module: Uint8Array; readonly seed: number; readonly maxMemoryBytes: number } {
  if (!types.isUint8Array(module) && !types.isAnyArrayBuffer(module)) throw wrongType('module', 'a Uint8Array', module)
  if (!Number.isSafeInteger(seed) || seed < 0) throw new RangeError(`seed is ${seed}; it must be an integer of at least 0`)
  if (module.length > limits.maxModuleBytes)
    throw unsupported(`a module of ${module.length} bytes; ${limits.maxModuleBytes} are allowed (maxModuleBytes)`)
  const own = sharedModule(types.isUint8Array(module) ? module : new Uint8Array(module))
  const { initialPages, maximumPages } = checkModule(own, limits.maxMemoryBytes)
  const { memoryBytes = Number.POSITIVE_INFINITY } = limitsOf?.(id) ?? {}
  if (initialPages * WASM_PAGE_BYTES > memoryBytes)
    throw unsupported(
      `it begins with ${initialPages * WASM_PAGE_BYTES} bytes of memory, and is limited to ${memoryBytes}; raise its demand`,
    )
  const maxMemoryBytes = Math.min(maximumPages, Math.floor(memoryBytes / WASM_PAGE_BYTES)) * WASM_PAGE_BYTES
  return { module: own, seed, maxMemoryBytes }
}

function parkingOf(options: WasmDriverOptions, logger: Logger): Parking | undefined {
  const { parkedMemoryBytes: maxBytes = 2 ** 30, parkedMemoryMs: maxMs = 600_000 } = options
  if (!(maxBytes >= 0)) throw new RangeError(`parkedMemoryBytes is ${maxBytes}; it must be 0 or more`)
  if (!(maxMs > 0)) throw new RangeError(`parkedMemoryMs is ${maxMs}; it must be a positive number`)
  return maxBytes === 0 ? undefined : new Parking({ maxBytes, maxMs, logger })
}
