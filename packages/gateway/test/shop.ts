import { Feed } from '@dwcp/program'

class Visitor {
  said: Feed<string>
  shop: Shop

  constructor(shop: Shop) {
    this.shop = shop
    this.said = shop.said
  }
  message(text: string): void {
    this.shop.say(text)
  }
}

// oxlint-disable-next-line import/no-default-export -- A program is its default export.
export default class Shop {
  said: Feed<string> = new Feed()
  stream: ReadableStreamDefaultController<Uint8Array> | undefined

  join(): object {
    return new Visitor(this)
  }
  say(text: string): void {
    this.said.push(text)
    this.stream?.enqueue(new TextEncoder().encode(text))
  }
  async fetch(request: Request): Promise<Response> {
    const { url, headers } = request
    if (request.method === 'POST')
      return Response.json({ url, from: headers.get('x-forwarded-for'), length: (await request.text()).length })
    const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
      this.stream = controller
      controller.enqueue(new TextEncoder().encode('open '))
    }
    return new Response(new ReadableStream({ start }))
  }
}
