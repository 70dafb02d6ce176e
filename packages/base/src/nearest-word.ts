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
