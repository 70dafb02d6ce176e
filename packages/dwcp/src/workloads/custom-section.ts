import { ByteWriter } from '@dwcp/base'

/** Encodes a custom section of WebAssembly, which may be appended to any module. */
export function encodeCustomSection(name: string, text: string): Uint8Array {
  const content = new ByteWriter().text(name).raw(Buffer.from(text)).finish()
  return new ByteWriter().u8(0).varint(content.length).raw(content).finish()
}
