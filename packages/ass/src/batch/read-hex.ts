import type { ByteReader } from '@dwcp/base'

export function readHex(reader: ByteReader, lengthBytes: number): string {
  const { buffer, byteOffset } = reader.take(lengthBytes)
  return Buffer.from(buffer, byteOffset, lengthBytes).toString('hex')
}
