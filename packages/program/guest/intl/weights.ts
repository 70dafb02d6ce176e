// Turns text into the weights by which it is sorted. https://www.unicode.org/reports/tr10/

/** A letter with the accents that follow it. */
export interface Letter {
  /** Its place in the alphabet of all scripts, or NaN if that is not known. */
  readonly primary: number
  /** Its place among the letters with that primary weight, such as o and ø. */
  readonly secondary: number
  /** Its place among the forms of that letter, such as o and O. */
  readonly tertiary: number
  /** The weights of its accents, one character each. */
  readonly accents: string
  /** The character from which it comes, if the table only knows that it sorts after the plain letter, as ² after 2. */
  readonly variantOf?: string
  /** The digits of a number that sorts by its value. */
  readonly digits?: string
}

declare const COLLATION: {
  /** Runs of six units: the upper and the lower half of a code point, a count, and the three weights. The primary one counts up. */
  readonly runs: string
  /** The letters as which a character sorts, and whether it differs from them as by an accent. */
  readonly expansions: Readonly<Record<string, readonly [letters: string, secondary: number]>>
  /** The languages that sort as English does: all text, ASCII, and Cyrillic. */
  readonly languages: Readonly<Record<'all' | 'ascii' | 'cyrillic', string>>
}

const table = COLLATION
const UNKNOWN: Letter = { primary: Number.NaN, secondary: 0, tertiary: 0, accents: '' }
const NOT_IN_TABLE = 0xffff
const known = new Map<string, readonly Letter[]>()

export const LANGUAGES: typeof COLLATION.languages = table.languages

export function lettersOf(text: string, isNumeric: boolean): Letter[] {
  // In Thai and Lao, a vowel that is written before its consonant sorts after it.
  const ordered = text.normalize().replaceAll(/([เ-ไ])([ก-ฮ])|([ເ-ໄ])([ກ-ຮໜ-ໟ])/g, '$2$1$4$3')
  const letters: Letter[] = []
  for (const piece of ordered.match(isNumeric ? /[Ll][··]|\p{Nd}+|./gsu : /[Ll][··]|./gsu) ?? []) {
    for (const letter of known.get(piece) ?? lettersOfPiece(piece, isNumeric)) {
      if (letter.primary !== 0) letters.push(letter)
      else if (letter.secondary > 0) {
        const last = letters.pop()
        if (last === undefined || letter.tertiary > 0 || letter.variantOf) letters.push(last ?? UNKNOWN, UNKNOWN)
        else letters.push({ ...last, accents: last.accents + String.fromCharCode(letter.secondary) })
      }
    }
  }
  return letters
}

function lettersOfPiece(piece: string, isNumeric: boolean): readonly Letter[] {
  const isDigit = /^\p{Nd}/u.test(piece)
  if (isDigit && isNumeric) {
    const digits = piece.replace(/^0+/, '')
    return [/^\d{0,254}$/.test(digits) ? { ...UNKNOWN, primary: (lookUp('0')?.primary ?? 0) - 0.5, digits } : UNKNOWN]
  }
  // Catalan writes one letter as l·l.
  if (/^[Ll]./.test(piece)) return [...lettersOfPiece(piece.charAt(0), false), UNKNOWN]
  const letters = decompose(piece)
  // A digit is not kept, since its weights depend on the option `numeric`.
  if (!isDigit && letters[0] !== UNKNOWN) known.set(piece, letters)
  return letters
}

function decompose(character: string): readonly Letter[] {
  const own = lookUp(character)
  if (own !== undefined) return [own]
  const canonical = character.normalize('NFD')
  const compatible = character.normalize('NFKD')
  if (canonical !== character) return Array.from(canonical).flatMap(decompose)
  const [letters, secondary] = table.expansions[character] ?? [compatible, 0]
  if (letters === character) return [UNKNOWN]
  const plain = Array.from(letters).flatMap((one) => (one.normalize('NFD') === one ? decompose(one) : [UNKNOWN]))
  return plain.map((letter, index) => ({
    ...letter,
    secondary: letter.secondary + (index === 0 ? secondary / 2 : 0),
    variantOf: character,
  }))
}

function lookUp(character: string): Letter | undefined {
  const point = character.codePointAt(0) ?? 0
  const unit = (run: number, index: number): number => table.runs.charCodeAt(6 * run + index)
  const startOf = (run: number): number => (unit(run, 0) << 16) + unit(run, 1)
  let low = 0
  let high = table.runs.length / 6
  while (low < high) {
    const middle = (low + high) >> 1
    if (startOf(middle) <= point) low = middle + 1
    else high = middle
  }
  const run = low - 1
  const distance = point - startOf(low - 1)
  if (distance >= unit(run, 2)) return undefined
  if (unit(run, 3) === NOT_IN_TABLE) return UNKNOWN
  return { primary: unit(run, 3) + distance, secondary: unit(run, 4), tertiary: unit(run, 5), accents: '' }
}
