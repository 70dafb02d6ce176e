import { effects } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Cart {
  count = 0
  receipts: unknown[] = []

  add(): number {
    return ++this.count
  }

  /** Asks for an effect, and does not wait for it. */
  charge(): void {
    void effects<{ charge(): unknown }>()
      .charge()
      .then((receipt) => this.receipts.push(receipt))
  }

  look(): unknown[] {
    return this.receipts
  }

  fetch(): Response {
    return new Response(String(this.count))
  }
}
