import { checkIterable, checkObject } from '@dwcp/base'
import { silentLogger } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import type { WasmDriverOptions } from '../../driver/wasm-options.js'
import { WorkerThread } from '../../driver/worker-thread.js'
import { wasmError } from '../../errors.js'
import { moduleTraits } from '../../module/class-module.js'
import { wasmLimits } from '../../worker/worker-limits.js'
import { wholeParts } from '../log/checkpoint-copies.js'
import { MemoryDigest } from '../log/memory-digest.js'

/** Options of {@link loadObjects}. */
export interface LoadObjectsOptions extends Pick<WasmDriverOptions, 'workerFile'> {
  /** The workload, for messages. */
  readonly id: string
  /** The folder of the scratch file. That has no name, so nothing of it is left after a crash. */
  readonly directory: string
  /** Only the objects whose names begin with this are read. */
  readonly prefix: string
  /** Whether the main object is read too. */
  readonly hasMain: boolean
  readonly signal?: AbortSignal | undefined
}

/** The objects of one checkpoint. It holds a thread and a scratch file until it is disposed of. */
export interface LoadedObjects extends AsyncDisposable {
  readonly module: Uint8Array
  /** Gives the next piece of the lines of docs/internals/object-exports.md, or undefined at their end. A piece may end inside a line. */
  read(): Promise<string | undefined>
}

/**
 * Copies and verifies the whole checkpoint of a class, so that its objects can be read at any pace. None of its code runs.
 *
 * @throws `ERR_MIGRATION_UNSUPPORTED` if it is no class, `ERR_MIGRATION_STATE_INVALID`
 */
export async function loadObjects(checkpoint: AsyncIterable<Uint8Array>, options: LoadObjectsOptions): Promise<LoadedObjects> {
  checkIterable('checkpoint', checkpoint)
  checkObject('options', options)
  const { id, signal, workerFile, ...choice } = options
  const digest = new MemoryDigest(await loadHash())
  const thread = new WorkerThread({ limits: wasmLimits({}), logger: silentLogger, workerFile }, id)
  const close = (): Promise<void> => thread.terminate({ kind: 'closed' })
  let module: Uint8Array = new Uint8Array(0)
  let writing: Promise<unknown> | undefined
  try {
    for await (const part of wholeParts(checkpoint, digest, () => 0)) {
      if (part.kind === 'module') {
        module = part.module
        if (moduleTraits(module).source === undefined)
          throw wasmError('ERR_MIGRATION_UNSUPPORTED', `${id} was not built from a class, so it has no objects`)
        await thread.call('exportObjects', { kind: 'open', module, ...choice }, { signal })
      }
      if (part.kind !== 'pages') continue
      // The worker stores one batch while the next one is read.
      const bytes = new Uint8Array(part.bytes)
      await writing
      writing = thread.call('exportObjects', { ...part, bytes }, { signal, transfer: [bytes.buffer] })
      writing.catch(() => undefined)
    }
    await writing
  } catch (error) {
    await close()
    throw error
  }
  return { module, read: () => thread.call('exportObjects', { kind: 'read' }, { signal }), [Symbol.asyncDispose]: close }
}
