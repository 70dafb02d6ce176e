// QEMU passes on no flush, so a replica cannot keep the guest's order of writes by syncing where the guest did. It syncs each batch to a
// journal before it changes its disks, and repeats the journal after a crash.
import { type FileHandle, open } from 'node:fs/promises'
import { codeOf, writeAll } from '@dwcp/base'
import { loadHash } from '@dwcp/native-rdma/hash'
import { machineError } from '../../errors.js'
import { MAX_BATCH_BYTES } from '../primary/changes.js'

/** An entry begins with the length of its batch, and the XXH3-128 of that. */
const HEAD_BYTES = 20

/** Adds a batch to a file that is open for appending. @returns the length of its entry */
export async function writeEntry(file: FileHandle, batch: Uint8Array): Promise<number> {
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeUInt32BE(batch.length)
  head.set((await loadHash()).xxh3_128(batch), 4)
  await writeAll(file, Buffer.concat([head, batch]))
  return HEAD_BYTES + batch.length
}

/** Yields the batches of a journal. A torn last entry was never acknowledged. @throws `ERR_MACHINE_DISKS` for any other damage */
export async function* readEntries(path: string): AsyncGenerator<Uint8Array, void, undefined> {
  const hash = await loadHash()
  const file = await open(path, 'r').catch((error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)))
  if (file === undefined) return
  try {
    const { size } = await file.stat()
    const read = async (length: number, at: number): Promise<Buffer> => (await file.read(Buffer.alloc(length), 0, length, at)).buffer
    for (let at = 0; at + HEAD_BYTES <= size;) {
      const head = await read(HEAD_BYTES, at)
      const length = head.readUInt32BE()
      const batch = await read(Math.min(length, MAX_BATCH_BYTES), at + HEAD_BYTES)
      const endBytes = at + HEAD_BYTES + length
      if (!head.subarray(4).equals(hash.xxh3_128(batch))) {
        const isLast = length === 0 ? size - at <= HEAD_BYTES + MAX_BATCH_BYTES : length <= MAX_BATCH_BYTES && endBytes >= size
        if (isLast) return
        throw machineError('ERR_MACHINE_DISKS', `${path} is damaged at byte ${at}`)
      }
      yield batch
      at = endBytes
    }
  } finally {
    await file.close()
  }
}
