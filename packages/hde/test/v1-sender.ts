const BLOCK_BYTES = 4096

/** Makes blocks that repeat one byte. zstd has a block type for these, so their frames are short and the same on every machine. */
export const blocksOf = (...fills: readonly number[]): Uint8Array =>
  Buffer.concat(fills.map((fill) => new Uint8Array(BLOCK_BYTES).fill(fill)))

/** Makes a zstd frame (RFC 8878 § 3.1.1) from runs of one byte and raw blocks. */
function frameOf(content: Uint8Array): Buffer {
  const head = Buffer.alloc(14)
  head.writeUInt32LE(0xfd2fb528)
  head.writeUInt8(0xc0, 4)
  head.writeUInt8(0x38, 5)
  head.writeBigUInt64LE(BigInt(content.length), 6)
  const blocks: Buffer[] = []
  for (let at = 0; at < content.length; at += BLOCK_BYTES) {
    const bytes = content.subarray(at, at + BLOCK_BYTES)
    const isRun = bytes.every((byte) => byte === bytes[0])
    const header = Buffer.alloc(3)
    header.writeUIntLE((bytes.length << 3) | (isRun ? 2 : 0) | (at + BLOCK_BYTES >= content.length ? 1 : 0), 0, 3)
    blocks.push(header, Buffer.from(isRun ? bytes.subarray(0, 1) : bytes))
  }
  return Buffer.concat([head, ...blocks])
}

function packetOf(flag: number, content: Uint8Array): Buffer {
  const frame = frameOf(content)
  const header = Buffer.alloc(16)
  header.writeUInt8(flag)
  header.writeBigUInt64BE(BigInt(frame.length), 8)
  return Buffer.concat([header, frame])
}

function deltaOf(id: string, isChanged: readonly boolean[], object: Uint8Array): Buffer {
  const count = Buffer.alloc(4)
  count.writeUInt32BE(isChanged.length)
  const operations = isChanged.map((changed, block) => {
    const bytes = object.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES)
    const operation = Buffer.alloc(changed ? 21 : 17)
    operation.writeUInt8(changed ? 2 : 0)
    operation.writeBigInt64BE(BigInt(block * BLOCK_BYTES), 1)
    operation.writeBigInt64BE(BigInt(bytes.length), 9)
    if (changed) operation.writeUInt32BE(bytes.length, 17)
    return changed ? Buffer.concat([operation, bytes]) : operation
  })
  return Buffer.concat([Buffer.from(`${id}\0`), count, ...operations])
}

/** Makes the packets of a v1 node as docs/internals/wire/v1-hde.md describes them, without the code under test. */
export class V1Sender {
  readonly #sent = new Map<string, Uint8Array>()

  packet(id: string, object: Uint8Array): Buffer {
    const last = this.#sent.get(id)
    this.#sent.set(id, object)
    if (last === undefined) return packetOf(0, object)
    const isChanged = Array.from({ length: Math.ceil(object.length / BLOCK_BYTES) }, (_, block) => {
      const range = [block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES] as const
      return !Buffer.from(object.subarray(...range)).equals(last.subarray(...range))
    })
    const changedShare = isChanged.filter(Boolean).length / isChanged.length
    if (changedShare > 0.7) return packetOf(0, object)
    return packetOf(1, changedShare >= 0.5 ? object : deltaOf(id, isChanged, object))
  }

  /** Makes the packet of a disk's block. */
  diskPacket(vm: string, block: number, object: Uint8Array): Buffer {
    const packet = this.packet(`${vm}_disk_${block}`, object)
    const prefix = Buffer.alloc(8)
    prefix.writeUInt32BE(block)
    prefix.writeUInt32BE(packet.length, 4)
    return Buffer.concat([prefix, packet])
  }
}
