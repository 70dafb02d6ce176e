import NextCart from './next-cart.js'

/** A cart with a heap of its own, which takes items over HTTP too. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class SleepingCart extends NextCart {
  static sleeps = true

  admit(): boolean {
    return true
  }

  async fetch(request: Request): Promise<Response> {
    this.add((await request.text()).split(','), 1)
    return new Response(String(this.total()))
  }
}
