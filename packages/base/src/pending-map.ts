/** The map is replaced after this many insertions, or after twice as many as it has entries if those are more. */
const INSERTIONS_MIN = 1024

/**
 * A map for entries that come and go quickly, such as open requests. V8 links each outgrown table of a `Map` to the next one, and leaves
 * its entries in it. Once one table is in the old generation, all later ones and their entries therefore survive until a full collection.
 * This class breaks that chain by moving to a new `Map` now and then. Do not call `set` while you iterate over it.
 */
export class PendingMap<Key, Value> {
  #map = new Map<Key, Value>()
  #insertions = 0

  get size(): number {
    return this.#map.size
  }

  has(key: Key): boolean {
    return this.#map.has(key)
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key)
  }

  set(key: Key, value: Value): void {
    if (++this.#insertions > Math.max(INSERTIONS_MIN, 2 * this.#map.size)) {
      this.#map = new Map(this.#map)
      this.#insertions = 0
    }
    this.#map.set(key, value)
  }

  delete(key: Key): boolean {
    return this.#map.delete(key)
  }

  values(): IterableIterator<Value> {
    return this.#map.values()
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.#map.entries()
  }
}
