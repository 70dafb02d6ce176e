// oxlint-disable-next-line import/no-default-export
export default class Ticker {
  count = 0
  ticks = 0
  add(): number {
    return ++this.count
  }
  tick(): void {
    setInterval(() => console.log(`tick ${++this.ticks}`), 20)
  }
  read(): { count: number; ticks: number } {
    return { count: this.count, ticks: this.ticks }
  }
  async waitForever(): Promise<void> {
    console.log('waiting')
    await new Promise((resolve) => setTimeout(resolve, 3_600_000))
  }
}
