import { Hono } from 'hono'
import { produce } from 'immer'
import * as z from 'zod'

const Said = z.object({ text: z.string().max(5) })

export default class Libraries {
  static transient: string[] = ['app']
  state: { lines: string[] } = { lines: [] }
  app: Hono = new Hono()
    .post('/say', async (context) => context.json(this.say(await context.req.json())))
    .post('/form', async (context) => {
      const { name, file } = await context.req.parseBody()
      return context.json([name, file instanceof File && [file.name, [...new Uint8Array(await file.arrayBuffer())]]])
    })

  say(input: unknown): string[] {
    const { text } = Said.parse(input)
    this.state = produce(this.state, (draft) => void draft.lines.push(text))
    return this.state.lines
  }
  async fetch(request: Request): Promise<Response> {
    return this.app.fetch(request)
  }
  async shout(text: string): Promise<string> {
    const upper = new TransformStream<string, string>({ transform: (chunk, out) => out.enqueue(chunk.toUpperCase()) })
    return new Response(
      new Blob([text]).stream().pipeThrough(new TextDecoderStream()).pipeThrough(upper).pipeThrough(new TextEncoderStream()),
    ).text()
  }
  async upload(): Promise<unknown> {
    const body = new FormData()
    body.set('a', 'ä')
    body.set('file', new Blob(['b']), 'b".txt')
    return fetch('http://example.com/', { method: 'POST', body, signal: AbortSignal.timeout(50) }).catch((error) => error.name)
  }
  async digest(): Promise<number | undefined> {
    return new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode('a')))[0]
  }
}
