/** The characters of Windows-1252 from 0x80 to 0x9F. `TextDecoder` of some versions of Node takes them for those of Latin-1. */
const WINDOWS_1252 = '€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ'
const LAST_CODE_POINT = 0x10ffff

/**
 * Decodes a text file as editors, shells and spreadsheets save it: UTF-8, UTF-16 or UTF-32, with or without a byte order mark, which is
 * removed. Bytes that are not valid UTF-8 are read as Windows-1252. Without a mark, UTF-16 and UTF-32 must begin with a Latin character.
 */
export function decodeText(bytes: Uint8Array): string {
  if (!ArrayBuffer.isView(bytes)) throw new TypeError('bytes must be a Uint8Array')
  return decodeWithMark(bytes).replace(/^(\uFEFF|ï»¿)/, '')
}

function decodeWithMark(bytes: Uint8Array): string {
  const [first, second, third, fourth] = bytes
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0)
  const isBig = (first === 0xfe && second === 0xff) || first === 0
  if ((isLittle && third === 0 && fourth === 0) || (first === 0 && second === 0)) return decodeUnits(bytes, 4, isLittle)
  if (isLittle || isBig) return decodeUnits(bytes, 2, isLittle)
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return decodeUnits(bytes, 1, true).replaceAll(/[\u0080-\u009f]/g, (character) => WINDOWS_1252.charAt(character.charCodeAt(0) - 0x80))
  }
}

/** Takes each unit for a code point. That also reads UTF-16, because a string joins the halves of a surrogate pair. */
function decodeUnits(bytes: Uint8Array, unitBytes: number, isLittle: boolean): string {
  const pieces: string[] = []
  let points: number[] = []
  for (let at = 0; at + unitBytes <= bytes.length; at += unitBytes) {
    let point = 0
    for (let byte = 0; byte < unitBytes; byte++) point = 256 * point + (bytes[at + (isLittle ? unitBytes - 1 - byte : byte)] ?? 0)
    if (points.push(point > LAST_CODE_POINT ? 0xfffd : point) < 4096) continue
    pieces.push(String.fromCodePoint(...points))
    points = []
  }
  return pieces.join('') + String.fromCodePoint(...points) + (bytes.length % unitBytes === 0 ? '' : '\uFFFD')
}
