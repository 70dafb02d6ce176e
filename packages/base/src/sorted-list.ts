interface Named {
  readonly id: string
}

/** A list that nobody reads is renewed when it has this many more marks than entries, so that ids which come and go do not pile up. */
const SPARE_MARKS = 1024

/** A list that is sorted by `id`, and makes only those entries again whose ids were marked. An id may have any number of entries. */
export class SortedList<Entry extends Named> {
  readonly #make: (id: string) => readonly Entry[]
  readonly #entries: Entry[] = []
  readonly #marked = new Set<string>()

  /** @param make - Gives the present entries of an id. */
  constructor(make: (id: string) => readonly Entry[]) {
    this.#make = make
  }

  /** Call this after each change of what `make` reads for that id. */
  mark(id: string): void {
    if (this.#marked.add(id).size > this.#entries.length + SPARE_MARKS) this.#renew()
  }

  /** Returns a copy of the list. The entries that were not marked are the same objects as before. */
  all(): readonly Entry[] {
    this.#renew()
    return this.#entries.slice()
  }

  #renew(): void {
    for (const id of [...this.#marked].sort()) {
      const made = this.#make(id)
      const [start, end] = rangeOf(this.#entries, id)
      this.#entries.splice(start, end - start, ...made)
      this.#marked.delete(id)
    }
  }
}

/** The entries of one id in a list that is sorted by `id`. */
export function entriesOf<Entry extends Named>(sorted: readonly Entry[], id: string): readonly Entry[] {
  return sorted.slice(...rangeOf(sorted, id))
}

/** The ids whose entries are not the same objects in two lists that are sorted by `id`. It reads no entry that has stayed. */
export function changedIds(former: readonly Named[], next: readonly Named[]): Set<string> {
  const ids = new Set<string>()
  let left = 0
  let right = 0
  while (left < former.length || right < next.length) {
    const one = former[left]
    const other = next[right]
    if (one === other) {
      left++
      right++
    } else if (one !== undefined && (other === undefined || one.id <= other.id)) {
      ids.add(one.id)
      left++
    } else if (other !== undefined) {
      ids.add(other.id)
      right++
    }
  }
  return ids
}

/** Where the entries of an id begin and end, or would. */
function rangeOf(sorted: readonly Named[], id: string): readonly [number, number] {
  let start = 0
  let end = sorted.length
  while (start < end) {
    const middle = (start + end) >> 1
    if ((sorted[middle]?.id ?? id) < id) start = middle + 1
    else end = middle
  }
  while (sorted[end]?.id === id) end++
  return [start, end]
}
