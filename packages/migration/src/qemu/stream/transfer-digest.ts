import type { Digest, StateChunk } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { PAGE_BYTES } from './stream-format.js'

/**
 * A digest of all pages and opaque chunks of one transfer, in their order, however they were cut into chunks. Unlike a tree of pages it
 * takes no memory for each page, so a disk may have any size.
 */
export interface TransferDigest {
  readonly add: (chunk: StateChunk) => void
  value(): Digest
}

/** Creates the digest of an empty transfer. */
export function createTransferDigest(hash: Hash): TransferDigest {
  const [places, contents] = [hash.stream(), hash.stream()]
  return {
    add(chunk) {
      if (chunk.kind === 'opaque') {
        places.update(new Uint8Array(8).fill(0xff))
        contents.update(hash.xxh3_128(chunk.bytes))
      }
      if (chunk.kind !== 'pages') return
      const numbers = Buffer.allocUnsafe(8 * chunk.pages.length)
      let at = 0
      for (const page of chunk.pages) at = numbers.writeUInt32BE(page, numbers.writeUInt32BE(chunk.region, at))
      places.update(numbers)
      contents.update(chunk.copy?.hashes ?? hash.hashPages(chunk.bytes, PAGE_BYTES))
    },
    value: () => `xxh3-128:${Buffer.from(hash.xxh3_128(Buffer.concat([places.digest(), contents.digest()]))).toString('hex')}`,
  }
}
