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
  const places = hash.stream()
  const contents = hash.stream()
  return {
    add(chunk) {
      if (chunk.kind === 'opaque') {
        places.update(new Uint8Array(8).fill(0xff))
        contents.update(hash.xxh3_128(chunk.bytes))
      }
      if (chunk.kind !== 'pages') return
      const { bytes, pages, placed, region } = chunk
      // Both ends of a pipe see the same runs, so their numbers count as they lie in memory.
      if (placed)
        for (const part of [Uint8Array.of(region), new Uint8Array(pages.buffer, pages.byteOffset, pages.byteLength)]) places.update(part)
      else places.update(placesOf(region, pages))
      contents.update(placed ?? hash.hashPages(bytes, PAGE_BYTES))
    },
    value: () => `xxh3-128:${Buffer.from(hash.xxh3_128(Buffer.concat([places.digest(), contents.digest()]))).toString('hex')}`,
  }
}

function placesOf(region: number, pages: Uint32Array): Uint8Array {
  const numbers = new DataView(new ArrayBuffer(8 * pages.length))
  for (let index = 0; index < pages.length; index++) {
    numbers.setUint32(8 * index, region)
    numbers.setUint32(8 * index + 4, pages[index] ?? 0)
  }
  return new Uint8Array(numbers.buffer)
}
