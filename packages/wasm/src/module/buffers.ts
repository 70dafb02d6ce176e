// V8 collects all garbage of a thread after each 64 MiB of new buffers, and a class that wakes and falls asleep would take a tenth of that.
// A buffer from here has content of another workload, so its user must pass on only what it has written itself.
import type { FileHandle } from 'node:fs/promises'
import { readInto } from '@dwcp/base'
import { BATCH_PAGES, BufferPool, PAGE_BYTES } from '@dwcp/base/moves'
import { invalidState } from '../errors.js'
import { sharedModule } from './shared-modules.js'

/** Holds the module of most classes. */
const MODULE_BYTES = 4 << 20

/** Each holds one batch of pages. */
export const batchBuffers: BufferPool = new BufferPool(BATCH_PAGES * PAGE_BYTES, 4)
const moduleBuffers = new BufferPool(MODULE_BYTES, 1)

/** Gives room for one frame after the other, each of which is valid until the next. */
export function frameBuffer(): (lengthBytes: number) => Buffer {
  let buffer = Buffer.alloc(0)
  return (lengthBytes) => {
    // The numbers of pages make full frames differ a little in their lengths.
    if (buffer.length < lengthBytes) buffer = Buffer.allocUnsafeSlow(lengthBytes + PAGE_BYTES)
    return buffer.subarray(0, lengthBytes)
  }
}

/** Reads the module with which a file begins. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function readSharedModule(file: FileHandle, lengthBytes: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(lengthBytes <= MODULE_BYTES ? moduleBuffers.take() : new ArrayBuffer(lengthBytes), 0, lengthBytes)
  if ((await readInto(file, 0, bytes)) < lengthBytes) throw invalidState('the image is too short')
  const module = sharedModule(bytes)
  moduleBuffers.giveBack(bytes.buffer)
  return module
}
