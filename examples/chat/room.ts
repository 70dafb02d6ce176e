// A chat room. Its fields are its whole state: they outlive a save, a restart and a move, and no code stores them.
import { env, Feed } from '@dwcp/core/program'
import page from './page/index.html'

export type Line = { name: string; text: string }

export default class Room {
  /** `--feed said` serves this at /feeds/said. */
  said = new Feed<Line>()

  /** Answers the requests of `--http`. */
  async fetch(request: Request) {
    const route = `${request.method} ${new URL(request.url).pathname}`
    if (route === 'GET /') return new Response(page, { headers: { 'content-type': 'text/html; charset=utf-8' } })
    if (route === 'GET /greeting') return new Response(env['GREETING'] ?? 'Hello')
    if (route !== 'POST /lines') return new Response('Not found', { status: 404 })
    const form = new URLSearchParams(await request.text())
    const [name, text] = [form.get('name'), form.get('text')]
    if (!name || !text || name.length > 24 || text.length > 500) return new Response('Give a short name and a line', { status: 400 })
    this.say(name, text)
    return new Response(null, { status: 204 })
  }

  say(name: string, text: string) {
    console.log(`${name} has said something`)
    this.said.push({ name, text })
  }
}
