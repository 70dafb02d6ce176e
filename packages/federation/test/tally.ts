// oxlint-disable-next-line import/no-default-export
export default class Tally {
  static sleeps = true
  count = 0

  add(): number {
    return ++this.count
  }
}
