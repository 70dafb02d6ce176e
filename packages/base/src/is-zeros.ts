const ZEROS = new Uint8Array(64 << 10)

/** Whether all bytes are 0, so that a file can have a hole in their place. */
export function isZeros(bytes: Uint8Array): boolean {
  if (typeof Buffer === 'undefined') return bytes.every((byte) => byte === 0)
  for (let at = 0; at < bytes.length; at += ZEROS.length) {
    const part = bytes.subarray(at, at + ZEROS.length)
    if (Buffer.compare(part, ZEROS.subarray(0, part.length)) !== 0) return false
  }
  return true
}
