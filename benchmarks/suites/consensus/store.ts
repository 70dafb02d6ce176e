/** A client of a key-value store. Each method asks the member that it is connected to. */
export interface Store extends AsyncDisposable {
  /** Resolves when a majority has the write on disk. */
  put(key: string, value: Uint8Array): Promise<void>
  /** The read is linearizable. */
  get(key: string): Promise<Uint8Array>
  /** Reports the number of changes from now on. */
  watch(on: (changes: number) => void): Promise<void>
  /** Whether the member is the leader and ready to serve. */
  leads(): Promise<boolean>
}

/** A store that has transactions. */
export interface BulkStore extends Store {
  /** Writes up to 128 keys at once. */
  putAll(entries: readonly Keyed[]): Promise<void>
}

export interface Keyed {
  readonly key: string
  readonly value: Uint8Array
}

/** Encodes a key and a value for our own servers: the key's length in two bytes, the key, the value. */
export function encodeKeyed(key: string, value: Uint8Array): Buffer<ArrayBuffer> {
  const bytes = Buffer.allocUnsafe(2 + Buffer.byteLength(key) + value.byteLength)
  bytes.writeUInt16BE(bytes.byteLength - 2 - value.byteLength)
  bytes.write(key, 2)
  bytes.set(value, bytes.byteLength - value.byteLength)
  return bytes
}

export function decodeKeyed(bytes: Uint8Array): Keyed {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const end = 2 + buffer.readUInt16BE()
  return { key: buffer.toString('utf8', 2, end), value: buffer.subarray(end) }
}
