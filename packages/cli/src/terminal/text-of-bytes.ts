const DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Decodes bytes as text if a terminal can show all of it; undefined otherwise. */
export function asText(bytes: Uint8Array): string | undefined {
  try {
    const text = DECODER.decode(bytes)
    // A carriage return alone would let later text overwrite the line.
    return /[^\P{Cc}\r\n\t]|\r(?!\n)/u.test(text) ? undefined : text
  } catch {
    return undefined
  }
}

export const bytesText = (bytes: Buffer): string => asText(bytes) ?? bytes.toString('hex')

export const bytesRecord = (bytes: Buffer): object => ({ hex: bytes.toString('hex'), text: asText(bytes) ?? null })
