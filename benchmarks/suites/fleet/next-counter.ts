/** The release of the class in idle/counter.ts. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Counter {
  count = 0

  raise(by: number): number {
    this.count += by
    return this.count
  }

  isReleased(): boolean {
    return true
  }
}
