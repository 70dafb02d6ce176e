/** Returns the known word that a mistyped one is closest to. */
export function nearestWord(word: string, known: readonly string[]): string {
  return (
    [...known].sort((x, y) => editDistance(word.toLowerCase(), x.toLowerCase()) - editDistance(word.toLowerCase(), y.toLowerCase()))[0] ??
    ''
  )
}

/** The Levenshtein distance, computed row by row. `word` comes from a file, so it is cut. */
function editDistance(word: string, known: string): number {
  const from = word.slice(0, 64)
  let row = Array.from({ length: known.length + 1 }, (_, i) => i)
  for (let i = 1; i <= from.length; i++) {
    const next = [i]
    for (let j = 1; j <= known.length; j++) {
      next.push(Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, (row[j - 1] ?? 0) + (from[i - 1] === known[j - 1] ? 0 : 1)))
    }
    row = next
  }
  return row[known.length] ?? 0
}

/**
 * Returns the known word that `word` probably stands for, or undefined if none is close. A word is close if it differs in letter case or
 * separators, by a typing mistake, or by what follows its first three letters or more, as `timeout` does from `timeoutMs`.
 */
export function similarWord(word: string, known: readonly string[]): string | undefined {
  const typed = lettersOf(word)
  const distanceTo = (other: string): number => {
    const letters = lettersOf(other)
    const shorter = Math.min(typed.length, lettersOf(other).length)
    const distance = isSwapOf(typed, letters) ? 1 : editDistance(typed, letters)
    if (distance <= (shorter < 3 ? 0 : shorter < 7 ? 1 : 2)) return distance
    return typed.length >= 3 && letters.startsWith(typed) ? 2 + distance : Number.POSITIVE_INFINITY
  }
  const close = known.map((other) => ({ other, distance: distanceTo(other) })).filter(({ distance }) => Number.isFinite(distance))
  return close.sort((one, other) => one.distance - other.distance)[0]?.other
}

const lettersOf = (word: string): string =>
  word
    .slice(0, 64)
    .toLowerCase()
    .replace(/[-_\s]/g, '')

/** Whether two neighbouring letters have changed places. */
function isSwapOf(word: string, known: string): boolean {
  const at = word.split('').findIndex((letter, index) => letter !== known[index])
  return at >= 0 && word.slice(0, at) + word.charAt(at + 1) + word.charAt(at) + word.slice(at + 2) === known
}
