// The whole state of the board is in these fields. It has no code to save or load anything.
import { effects, Feed } from '@dwcp/core/program'
import page from './index.html'

export default class Board {
  cells = Array.from({ length: 32 * 18 }, () => 0)
  strokes = 0
  pid = 0
  news = new Feed<{ pid: number } | { cell: number; colour: number; strokes: number }>()

  runsAs(pid: number) {
    this.pid = pid
    this.news.push({ pid })
  }

  async fetch({ method, url }: Request): Promise<Response> {
    const route = `${method} ${new URL(url).pathname}`
    const [, cell = -1, colour = 0] = /^PUT \/cells\/(\d+)\/([0-7])$/.exec(route)?.map(Number) ?? []
    if (route === 'GET /') return new Response(page, { headers: { 'content-type': 'text/html; charset=utf-8' } })
    if (route === 'GET /board') return Response.json({ cells: this.cells, strokes: this.strokes, pid: this.pid, from: this.news.next })
    if (route === 'DELETE /node') await effects<{ crash(pid: number): void }>().crash(this.pid)
    else if (cell in this.cells) {
      this.cells[cell] = colour
      this.news.push({ cell, colour, strokes: ++this.strokes })
    } else return new Response('Not found', { status: 404 })
    return new Response(null, { status: 204 })
  }
}
