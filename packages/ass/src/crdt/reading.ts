import { ByteReader } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'

/** The longest key, and the longest name of a space, a field or a node. */
const MAX_NAME_BYTES = 1024
const RECENT_NAMES = 1024

/** Names by a hash of their bytes. Most entries have the same few fields, which are decoded once and then share one string. */
const recentNames = new Map<number, string>()

const malformed = (reason: string, offset: number): Error =>
  new DwcpError('ERR_ASS_MALFORMED', `a record of the state is malformed at byte ${offset}: ${reason}`, { details: { offset } })

/** Returns a reader that throws `ERR_ASS_MALFORMED`. */
export const readerOf = (bytes: Uint8Array, start = 0, end: number = bytes.length): ByteReader =>
  new ByteReader(bytes, malformed, start, end)

export function readName(reader: ByteReader): string {
  const lengthBytes = reader.varint()
  if (lengthBytes > MAX_NAME_BYTES) throw reader.error(`a name of ${lengthBytes} bytes is past the limit of ${MAX_NAME_BYTES}`)
  const { bytes, offset } = reader
  let slot = 0
  for (let at = 0; at < lengthBytes; at += 1) slot = (31 * slot + reader.u8()) % RECENT_NAMES
  const recent = recentNames.get(slot)
  if (recent?.length === lengthBytes && isAsciiAt(recent, bytes, offset)) return recent
  const name = readerOf(bytes, offset).utf8(lengthBytes)
  recentNames.set(slot, name)
  return name
}

function isAsciiAt(text: string, bytes: Uint8Array, offset: number): boolean {
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at)
    if (code >= 0x80 || code !== bytes[offset + at]) return false
  }
  return true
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
