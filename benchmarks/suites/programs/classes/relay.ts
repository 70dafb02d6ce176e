/** Reads each piece of a model's answer, keeps it, and passes it on. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Relay {
  answer: string = ''

  async fetch(request: Request): Promise<Response> {
    const { body } = await fetch(`http://127.0.0.1:${new URL(request.url).pathname.slice(1)}/`)
    this.answer = ''
    const decoder = new TextDecoder()
    const transform = (piece: Uint8Array, out: TransformStreamDefaultController<Uint8Array>): void => {
      this.answer += decoder.decode(piece, { stream: true })
      out.enqueue(piece)
    }
    return new Response(body?.pipeThrough(new TransformStream({ transform })))
  }
}
