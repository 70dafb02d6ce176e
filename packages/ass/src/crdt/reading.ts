import { ByteReader } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'

/** The longest key, and the longest name of a space, a field or a node. */
export const MAX_NAME_BYTES = 1024

const malformed = (reason: string, offset: number): Error =>
  new DwcpError('ERR_ASS_MALFORMED', `a record of the state is malformed at byte ${offset}: ${reason}`, { details: { offset } })

/** Returns a reader that throws `ERR_ASS_MALFORMED`. */
export const readerOf = (bytes: Uint8Array, start = 0, end: number = bytes.length): ByteReader =>
  new ByteReader(bytes, malformed, start, end)

export function readName(reader: ByteReader): string {
  const lengthBytes = reader.varint()
  if (lengthBytes > MAX_NAME_BYTES) throw reader.error(`a name of ${lengthBytes} bytes is past the limit of ${MAX_NAME_BYTES}`)
  return reader.utf8(lengthBytes)
}

/** Refuses a name that other replicas would not read back as it is. */
export function checkName(name: string): void {
  if (typeof name !== 'string') throw new TypeError(`a key or a name must be a string, not ${typeof name}`)
  checkSize('a key or a name', Buffer.byteLength(wellFormed(name)), MAX_NAME_BYTES)
}

export function checkSize(what: string, bytes: number, limitBytes: number): void {
  if (bytes > limitBytes)
    throw new DwcpError('ERR_ASS_TOO_LARGE', `${what} of ${bytes} bytes is past the limit of ${limitBytes}`, {
      details: { bytes, limitBytes },
    })
}

export function wellFormed(text: string): string {
  if (/\p{Surrogate}/u.test(text)) throw new TypeError('a text contains half of a surrogate pair, which UTF-8 cannot store')
  return text
}

/** Reads a count and that many items. It allocates only for items that are really there. */
export function readList<Item>(reader: ByteReader, readItem: () => Item): Item[] {
  const items: Item[] = []
  for (let left = reader.varint(); left > 0; left -= 1) items.push(readItem())
  return items
}
