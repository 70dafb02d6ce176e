import Cart from './cart.js'

/** The version to which carts are upgraded. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class NextCart extends Cart {
  /** Plain JSON is the fastest result that a call can have. */
  describe(): { items: Record<string, number>; sinceMs: number } {
    return { items: Object.fromEntries(this.items), sinceMs: this.since.getTime() }
  }

  total(): number {
    return [...this.items.values()].reduce((sum, count) => sum + count, 0)
  }
}
