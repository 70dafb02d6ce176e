// Finds the weights of characters by sorting them. guest/intl/weights.ts describes the result.
const [base, accent, variant] = ['base', 'accent', 'variant'].map((sensitivity) => new Intl.Collator('en', { sensitivity }).compare)
/** Keeps two characters from being read as one. */
const APART = '\u034f'
const UNKNOWN = 0xffff

export function collationTable(languages, letterPairs) {
  const all = [...range(0, 0xd7ff), ...range(0xf900, 0xfffd), ...range(0x1f000, 0x1faff)].filter((one) => /\p{Assigned}/u.test(one))
  const piecesOf = (one, form) => Array.from(one.normalize(form)).join(APART)
  // What sorts as its decomposition needs no entry.
  const own = all.filter((one) => one.normalize('NFKD') === one || accent(one, piecesOf(one, 'NFKD')) !== 0)
  const isLetterOfItsOwn = (one) => one.normalize('NFD') === one || accent(one, piecesOf(one, 'NFD')) !== 0
  const sorted = own.filter(isLetterOfItsOwn).sort(variant)
  const weights = new Map()
  const expansions = {}
  let primary = 0
  let secondary = 0
  let tertiary = 0
  let previous = ''
  for (const one of sorted) {
    const isNewLetter = base(previous, one) !== 0
    if (isNewLetter && previous !== '' && primary > 0 && base(one, `${previous}\uffff`) < 0) {
      // It sorts as several letters, as ß does.
      const letters = /^\p{Script=Latin}$/u.test(one) ? letterPairs.find((pair) => base(pair, one) === 0) : undefined
      if (letters === undefined) weights.set(one.codePointAt(0), [UNKNOWN, 0, 0])
      else expansions[one] = [letters, Number(accent(letters, one) !== 0)]
      continue
    }
    if (isNewLetter) [primary, secondary, tertiary] = [primary + 1, 0, 0]
    else if (accent(previous, one) !== 0) [secondary, tertiary] = [secondary + 1, 0]
    else if (variant(previous, one) !== 0) tertiary++
    // The vowels of Tibetan combine in ways that the table cannot hold.
    weights.set(one.codePointAt(0), /[\u0f71-\u0f81]/.test(one) ? [UNKNOWN, 0, 0] : [primary, secondary, tertiary])
    previous = one
  }
  const ascii = [...range(0, 127), ...letterPairs, ...letterPairs.map((pair) => pair.toUpperCase())]
  const cyrillic = [...range(0, 64), ...range(0x400, 0x45f)]
  const alike = (texts) => {
    const order = texts.toSorted(variant)
    const signs = order.map((text, index) => variant(order[index - 1] ?? '', text))
    const isAlike = ({ compare }) => order.every((text, index) => compare(order[index - 1] ?? '', text) === signs[index])
    return Intl.Collator.supportedLocalesOf(languages)
      .filter((language) => isAlike(new Intl.Collator(language)))
      .join(' ')
  }
  const everything = [...ascii, ...all.filter((one, index) => one < '\u2000' || index % 16 === 0)]
  return { runs: runsOf(weights), expansions, languages: { all: alike(everything), ascii: alike(ascii), cyrillic: alike(cyrillic) } }
}

function runsOf(weights) {
  const runs = []
  for (const [point, [primary, secondary, tertiary]] of [...weights].sort(([one], [other]) => one - other)) {
    const last = runs.at(-1)
    const continues = last && point === last.point + last.count && primary === last.primary + last.count && primary !== UNKNOWN
    if (continues && last.primary > 0 && last.secondary === secondary && last.tertiary === tertiary) last.count++
    else runs.push({ point, count: 1, primary, secondary, tertiary })
  }
  return runs.map((run) => String.fromCharCode(run.point >> 16, run.point, run.count, run.primary, run.secondary, run.tertiary)).join('')
}

function range(first, last) {
  return Array.from({ length: last - first + 1 }, (_, index) => String.fromCodePoint(first + index))
}
