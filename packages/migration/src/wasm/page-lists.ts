/** The numbers of `count` pages from `first` on. */
export function pageRange(first: number, count: number): Uint32Array {
  return new Uint32Array(count).map((_, offset) => first + offset)
}

/** Merges two ascending lists into one, with each page once. */
export function union(first: Uint32Array, second: Uint32Array): Uint32Array {
  if (first.length === 0) return second
  const merged = new Uint32Array(first.length + second.length)
  let length = 0
  for (let left = 0, right = 0; left < first.length || right < second.length; ) {
    const page = Math.min(first[left] ?? Number.POSITIVE_INFINITY, second[right] ?? Number.POSITIVE_INFINITY)
    if (first[left] === page) left++
    if (second[right] === page) right++
    merged[length++] = page
  }
  return merged.slice(0, length)
}
