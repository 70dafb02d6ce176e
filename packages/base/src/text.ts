// This is an entry of its own, because a package that imports it must name chardet and iconv-lite among its dependencies.
import { isUtf8 } from 'node:buffer'

/**
 * Decodes a user's text file: UTF-8, or UTF-16 or UTF-32 with a byte order mark, which is removed. All else is refused, since a guess
 * could give other letters than the user has written. No message repeats anything of the file, which may have secrets.
 *
 * @param name - What the error calls the file.
 * @param refuse - Makes that error from a sentence.
 */
export async function decodeFile(
  bytes: Uint8Array,
  name: string,
  refuse: (message: string) => Error = (message) => new RangeError(message),
): Promise<string> {
  // Nodes read files too, and need not load the libraries for UTF-8.
  const text = isUtf8(bytes) ? new TextDecoder().decode(bytes) : await decodeMarked(bytes)
  if (text === undefined) {
    const cause = 'is not valid UTF-8, nor UTF-16 or UTF-32 with a byte order mark. It may be in Windows-1252, or lack the mark'
    throw refuse(`${name} ${cause}: save it as UTF-8`)
  }
  if (text.includes('\0')) throw refuse(`${name} has zero bytes, as UTF-16 without a byte order mark has: save it as UTF-8`)
  return text
}

/** chardet sees only the mark, since it would guess from the rest. */
async function decodeMarked(bytes: Uint8Array): Promise<string | undefined> {
  const [{ detect }, { decode }] = await Promise.all([import('chardet'), import('iconv-lite')])
  try {
    const text = decode(bytes, detect(bytes.subarray(0, 4)) ?? 'utf-8', { fatal: true, stripBOM: false })
    return text.startsWith('\uFEFF') ? text.slice(1) : undefined
  } catch {
    return undefined
  }
}
