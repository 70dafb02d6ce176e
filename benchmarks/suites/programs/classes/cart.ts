/** A small object, of which a workload has many. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Cart {
  readonly items: Map<string, number> = new Map()
  readonly since: Date = new Date()

  add(items: readonly string[], count: number): void {
    for (const item of items) this.items.set(item, (this.items.get(item) ?? 0) + count)
  }
}
