import { isDwcpError } from '@dwcp/interface'
import { decodeValue, isFields, type Value } from '../crdt/value.js'

/** Decodes the value of a strong write. Bytes that are no value count as a deletion, on every node alike. */
export function unpackValue(bytes: Uint8Array): Value | undefined {
  try {
    return bytes.length === 0 ? undefined : decodeValue(bytes)
  } catch (error) {
    if (isDwcpError(error, 'ERR_ASS_MALFORMED')) return undefined
    throw error
  }
}

/** Returns `base` with the named fields as they are in `source`. */
export function withFields(base: unknown, source: unknown, fields: readonly string[]): object {
  const changed = new Map(isFields(source) ? Object.entries(source) : [])
  return { ...(isFields(base) ? base : {}), ...Object.fromEntries(fields.map((field) => [field, changed.get(field)])) }
}
