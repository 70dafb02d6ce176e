const encoder = new TextEncoder()
const decoder = new TextDecoder()

export const utf8 = (text: string): Uint8Array => encoder.encode(text)
export const textOf = (bytes: Uint8Array): string => decoder.decode(bytes)

export function joinBytes(pieces: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0))
  let end = 0
  for (const piece of pieces) {
    whole.set(piece, end)
    end += piece.length
  }
  return whole
}

export function toBase64(bytes: Uint8Array, options?: { readonly alphabet: 'base64url'; readonly omitPadding: boolean }): string {
  return Reflect.get(Uint8Array.prototype, 'toBase64').call(bytes, options)
}

export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Reflect.get(Uint8Array, 'fromBase64')(text)
}
