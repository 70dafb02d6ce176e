/** The first position from `start` on at which `isPast` holds, or `end` if there is none. It must hold at all later positions, too. */
export function firstWhere(start: number, end: number, isPast: (at: number) => boolean): number {
  let low = start
  let high = end
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isPast(middle)) high = middle
    else low = middle + 1
  }
  return low
}
