// Sorts with the same comparisons as V8, in the same order. The language leaves the result open if a comparator is not consistent, as
// `a > b ? -1 : 1` is for ties, and code that was tried in Node depends on Node's. V8 sorts arrays with Timsort, which
// https://github.com/python/cpython/blob/main/Objects/listsort.txt explains, and typed arrays with a plain merge sort.

/* oxlint-disable typescript/no-unnecessary-type-conversion -- A comparator may return anything. A plus throws for a BigInt, as Node does. */

type Compare = (one: unknown, other: unknown) => number
type List = Record<number, unknown> & { readonly length: number }

/** Shorter lists are sorted by insertion alone. */
const MIN_MERGE = 64
/** `sort` does not search shorter lists for items that rise or fall already, though `toSorted` does. */
const MIN_RUN_SEARCH = 8
/** A merge begins to search, and no longer compares item by item, when one run has won so many times in a row. */
const MIN_GALLOP = 7
/** The engine's own sort is several times faster than this file's, and takes fewer steps. It is tried first for longer lists. */
const LONG_LIST = 2000
const TYPED_ARRAY: Uint8Array = Object.getPrototypeOf(Uint8Array.prototype)
const engineToSorted = Array.prototype.toSorted

function timsort(items: unknown[], compare: Compare, seeksRuns: boolean): List {
  /** The lengths of the sorted runs, which lie side by side up to `end`. */
  const runs: number[] = []
  const state = { items, compare, minGallop: MIN_GALLOP }
  const back = (count: number): number => runs.at(-count) ?? Number.POSITIVE_INFINITY
  let minRun = items.length
  let odd = 0
  for (; minRun >= MIN_MERGE; minRun >>= 1) odd |= minRun & 1
  for (let end = 0; end < items.length;) {
    runs.push(makeRun(items, compare, end, Math.min(end + minRun + odd, items.length), seeksRuns))
    end += back(1)
    while (runs.length > 1) {
      const isBalanced = back(2) > back(1) && back(3) > back(2) + back(1) && (runs.length < 4 || back(4) > back(3) + back(2))
      if (isBalanced && end < items.length) break
      const spared = back(3) < back(1) ? runs.splice(-1) : []
      const [left = 0, right = 0] = runs.splice(-2)
      const high = end - (spared[0] ?? 0)
      merge(state, high - right - left, high - right, high)
      runs.push(left + right, ...spared)
    }
  }
  return Object(items)
}

/** Sorts the items from `low` on as far as they rise or fall already, and at least up to `least`. Returns how many those are. */
function makeRun(items: unknown[], compare: Compare, low: number, least: number, seeksRuns: boolean): number {
  const { length } = items
  let end = low + 1
  if (end === length) return 1
  if (seeksRuns) {
    const isFalling = +compare(items[end], items[low]) < 0
    for (end++; end < length && +compare(items[end], items[end - 1]) < 0 === isFalling;) end++
    if (isFalling) for (let one = low, other = end - 1; one < other; one++, other--) [items[one], items[other]] = [items[other], items[one]]
  }
  for (; end < least; end++) {
    const item = items[end]
    let left = low
    let right = end
    do {
      const middle = (left + right) >>> 1
      if (+compare(item, items[middle]) < 0) right = middle
      else left = middle + 1
    } while (left < right)
    items.copyWithin(left + 1, left, end)
    items[left] = item
  }
  return end - low
}

/** Merges the runs that meet at `middle`. It goes upwards if the left one is the shorter, and else downwards. */
function merge(state: { items: unknown[]; compare: Compare; minGallop: number }, start: number, middle: number, end: number): void {
  const { items, compare } = state
  const staysLeftOf = (right: unknown) => (left: unknown) => !(+compare(right, left) < 0)
  const goesLeftOf = (left: unknown) => (right: unknown) => +compare(right, left) < 0
  const low = gallop(items, staysLeftOf(items[middle]), start, middle, true)
  const high = low === middle ? middle : gallop(items, goesLeftOf(items[middle - 1]), middle, end, false)
  if (high === middle) return
  const lefts = items.slice(low, middle)
  const rights = items.slice(middle, high)
  const isUp = lefts.length <= rights.length
  const step = isUp ? 1 : -1
  let to = isUp ? low : high - 1
  let left = isUp ? 0 : lefts.length - 1
  let right = isUp ? 0 : rights.length - 1
  // The searches have shown that the merge begins with an item of the longer run, and ends with the last of the shorter one.
  const lastLeft = isUp ? lefts.length - 1 : -1
  const lastRight = isUp ? rights.length : 0
  const move = (run: unknown[], from: number, count: number): number => {
    for (let moved = 0; moved < count; moved++, to += step) items[to] = run[from + moved * step]
    return from + count * step
  }
  /** Each says whether the merge goes on. */
  const takeLefts = (count: number): boolean => ((left = move(lefts, left, count)) - lastLeft) * step < 0
  const takeRights = (count: number): boolean => ((right = move(rights, right, count)) - lastRight) * step < 0
  const winsOf = (run: unknown[], at: number, isBefore: (item: unknown) => boolean): number =>
    isUp ? gallop(run, isBefore, at, run.length, true) - at : at + 1 - gallop(run, isBefore, 0, at + 1, false)

  function takeInTurn(): boolean {
    const { minGallop } = state
    // Ends when a run is used up, and is so bounded by their lengths.
    for (let leftWins = 0, rightWins = 0; ; to += step) {
      if (+compare(rights[right], lefts[left]) < 0 === isUp) {
        items[to] = rights[right]
        leftWins = 0
        if ((right += step) === lastRight || ++rightWins >= minGallop) break
      } else {
        items[to] = lefts[left]
        rightWins = 0
        if ((left += step) === lastLeft || ++leftWins >= minGallop) break
      }
    }
    to += step
    return left !== lastLeft && right !== lastRight
  }

  function takeInLeaps(): boolean {
    state.minGallop++
    for (let isWorthIt = true; isWorthIt;) {
      state.minGallop = Math.max(1, state.minGallop - 1)
      const leftWins = winsOf(lefts, left, staysLeftOf(rights[right]))
      if (!takeLefts(leftWins) || !takeRights(1)) return false
      const rightWins = winsOf(rights, right, goesLeftOf(lefts[left]))
      if (!takeRights(rightWins) || !takeLefts(1)) return false
      isWorthIt = leftWins >= MIN_GALLOP || rightWins >= MIN_GALLOP
    }
    state.minGallop++
    return true
  }

  let goesOn = isUp ? takeRights(1) && takeLefts(0) : takeLefts(1) && takeRights(0)
  while (goesOn) goesOn = takeInTurn() && takeInLeaps()
  if (isUp) takeRights(rights.length - right)
  takeLefts(isUp ? lefts.length - left : left + 1)
  if (!isUp) takeRights(right + 1)
}

/** The first place from `start` to `end` whose item is not before the wanted one. It leaps from one of the ends, and then bisects. */
function gallop(run: unknown[], isBefore: (item: unknown) => boolean, start: number, end: number, isUp: boolean): number {
  const first = isUp ? start : end - 1
  const step = isUp ? 1 : -1
  let passed = -1
  let leap = 0
  for (; leap < end - start && isBefore(run[first + step * leap]) === isUp; leap = 2 * leap + 1) passed = leap
  leap = Math.min(leap, end - start)
  let low = isUp ? first + passed + 1 : first - leap + 1
  let high = isUp ? first + leap : first - passed
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isBefore(run[middle])) low = middle + 1
    else high = middle
  }
  return high
}

/** Sorts a part of `target`. `source` has the same items there, and is used up. */
function mergeSort(source: List, target: List, compare: Compare, low: number, high: number): List {
  if (high - low < 2) return target
  const middle = (low + high) >>> 1
  mergeSort(target, source, compare, low, middle)
  mergeSort(target, source, compare, middle, high)
  for (let to = low, left = low, right = middle; to < high; to++)
    target[to] = left < middle && !(right < high && +compare(source[left], source[right]) > 0) ? source[left++] : source[right++]
  return target
}

/** All ways of sorting agree for a consistent comparator. So the engine's order stands if the comparator confirms it both ways round. */
function quickOrder(list: ArrayLike<unknown>, compare: Compare): List | undefined {
  if (list.length <= LONG_LIST) return undefined
  const sorted: unknown[] = engineToSorted.call(list, compare)
  for (let at = 1; at < sorted.length; at++) {
    const one = sorted[at - 1]
    const other = sorted[at]
    const sign = Math.sign(compare(other, one))
    if (!(sign >= 0 && Math.sign(compare(one, other)) === -sign) && !Object.is(one, other)) return undefined
  }
  return Object(sorted)
}

/** `undefined` comes last without a comparison, and holes come after it. */
function sortArray(list: List, compare: Compare, isCopy?: boolean): List {
  const { length } = list
  if (length < 2) return list
  const items: unknown[] = []
  let missing = 0
  Array.prototype.forEach.call(list, (item) => (item === undefined ? missing++ : items.push(item)))
  const sorted = quickOrder(items, compare) ?? timsort(items, compare, isCopy === true || items.length >= MIN_RUN_SEARCH)
  const count = items.length + missing
  for (let at = 0; at < count; at++) list[at] = sorted[at]
  for (let at = count; at < length; at++) delete list[at]
  return list
}

function sortNumbers(list: List, compare: Compare): List {
  const sorted = quickOrder(list, compare) ?? mergeSort(copyOfNumbers(list), copyOfNumbers(list), compare, 0, list.length)
  TYPED_ARRAY.set.call(list, Object(sorted))
  return list
}

/** Unlike `slice`, this calls no constructor of a subclass. */
const copyOfNumbers = (list: object): List => TYPED_ARRAY.toReversed.call(list).toReversed()

/** Without a comparator the order is defined, and the engine's own sort is faster. It also throws for what is no list or no function. */
function install(prototype: object, sort: (list: List, compare: Compare, isCopy?: boolean) => List, copyOf: (list: object) => List): void {
  const engine: Record<'sort' | 'toSorted', (compare: unknown) => unknown> = Object(prototype)
  const { sort: plainSort, toSorted: plainToSorted } = engine
  Object.assign(prototype, {
    sort(this: List | null, compare: Compare) {
      return typeof compare === 'function' && this ? sort(Object(this), compare) : plainSort.call(this, compare)
    },
    toSorted(this: List | null, compare: Compare) {
      return typeof compare === 'function' && this ? sort(copyOf(this), compare, true) : plainToSorted.call(this, compare)
    },
  })
}

install(Array.prototype, sortArray, (list) => Reflect.apply(Array.prototype.toSpliced, list, []))
install(TYPED_ARRAY, sortNumbers, copyOfNumbers)
