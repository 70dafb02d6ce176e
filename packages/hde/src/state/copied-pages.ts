import type { PageCopy } from '@dwcp/interface'
import { lz4Compress, type PackedPages, type PageBatch, zstdCompress } from '@dwcp/native-rdma/internal/codec'
import { CODECS } from '../packing.js'
import { HASH_BYTES } from './frame.js'

const NO_PAGES = new Uint32Array(0)

/**
 * Packs pages that the driver has already copied, as a batch without image does. The old pages of samples are all zeros. Pages that are
 * sent raw are not copied again.
 */
export function copiedPages({ buffer, offsetBytes, lengthBytes, pageBytes }: PageCopy): Pick<PageBatch, 'sample' | 'pack'> {
  const payload = buffer.subarray(offsetBytes, offsetBytes + lengthBytes)
  return {
    sample(mostPages) {
      const held = lengthBytes / pageBytes
      const count = Math.min(mostPages, held)
      const pages = new Uint8Array(count * pageBytes)
      for (let index = 0; index < count; index += 1) {
        const page = count === 1 ? 0 : Math.floor((index * (held - 1)) / (count - 1))
        pages.set(payload.subarray(page * pageBytes, (page + 1) * pageBytes), index * pageBytes)
      }
      return { pages, old: new Uint8Array(pages.length) }
    },
    async pack({ method, level, spareBytes }) {
      if (method !== CODECS.raw) {
        const packed = await (method === CODECS.lz4 ? lz4Compress(payload) : zstdCompress(payload, { level }))
        if (packed.length < lengthBytes) return framed(method, packed, spareBytes)
      }
      const hasRoom = offsetBytes >= spareBytes && buffer.length - offsetBytes - lengthBytes >= HASH_BYTES
      if (!hasRoom) return framed(CODECS.raw, payload, spareBytes)
      return { method: CODECS.raw, sources: NO_PAGES, bytes: buffer, payloadOffset: offsetBytes, payloadBytes: lengthBytes }
    },
  }
}

function framed(method: number, payload: Uint8Array, spareBytes: number): PackedPages {
  const bytes = new Uint8Array(spareBytes + payload.length + HASH_BYTES)
  bytes.set(payload, spareBytes)
  return { method, sources: NO_PAGES, bytes, payloadOffset: spareBytes, payloadBytes: payload.length }
}
