// The whole state of a board is in its fields. No code saves or loads anything.
import { env, Feed, forget } from '@dwcp/core/program'
import page from './page/index.html'
import { CELLS, SHADES, svgOf } from './picture.ts'

/** What each painter hears: a stroke, or who is present now. */
export type News = { cell: number; colour: number; by: string; strokes: number } | { present: string[] }

/** Each name makes a board of its own, which lies on the disk while nobody paints. */
export default class Board {
  static sleeps = true
  cells = Array.from({ length: CELLS }, () => 0)
  strokes = 0
  painters = new Set<Painter>()
  news = new Feed<News>()

  /** `--socket join` calls this for each socket. */
  join(request: Request) {
    const name = new URL(request.url).searchParams.get('name')
    if (!name || name.length > 24) throw new Error('a name has 1 to 24 characters')
    const painter = new Painter(this, name)
    this.painters.add(painter)
    this.announce(`${name} has joined`)
    return painter
  }

  /** `--objects admit` asks this before each request. Everybody may get the page and look at a picture, and the rest needs the secret. */
  async admit({ method, headers, url }: Request) {
    if (method === 'GET') return this.strokes > 0 || !new URL(url).pathname.startsWith('/objects/')
    const key = env['ADMIN_KEY']
    // Hashes are compared, so that the time of the answer tells nothing about the key.
    return Boolean(key) && (await hashOf(headers.get('authorization') ?? '')) === (await hashOf(`Bearer ${key}`))
  }

  async fetch(request: Request) {
    const route = `${request.method} ${new URL(request.url).pathname.replace(/^\/objects\/[^/]+/, '/objects/NAME')}`
    if (route === 'GET /') return new Response(page, { headers: { 'content-type': 'text/html; charset=utf-8' } })
    if (route === 'GET /settings') return Response.json({ title: env['TITLE'], gateways: env['GATEWAYS']?.split(',') })
    if (route === 'GET /objects/NAME/picture.svg') return new Response(svgOf(this.cells), { headers: { 'content-type': 'image/svg+xml' } })
    // A node that was started without `--objects` has not asked `admit`.
    if (route !== 'DELETE /objects/NAME' || !(await this.admit(request))) return new Response('Not found\n', { status: 404 })
    console.warn(`the board is deleted, with its ${this.strokes} strokes`)
    forget(this)
    return new Response('Deleted\n')
  }

  paint(cell: number, colour: number, by: string) {
    // A browser can send anything, whatever the types say.
    if (!isIndex(cell, CELLS) || !isIndex(colour, SHADES.length)) throw new RangeError('there is no such cell or colour')
    this.cells[cell] = colour
    this.news.push({ cell, colour, by, strokes: ++this.strokes })
  }

  present() {
    return [...this.painters].map(({ name }) => name)
  }

  announce(text: string) {
    console.log(text)
    this.news.push({ present: this.present() })
  }
}

/** One open page. The browser reaches the methods and feeds of this class, and nothing else. */
export class Painter {
  board: Board
  name: string
  news: Feed<News>

  constructor(board: Board, name: string) {
    this.board = board
    this.name = name
    this.news = board.news
  }

  /** Gives the board as it is, and the position from which the feed has all that comes later. */
  look() {
    return { cells: this.board.cells, strokes: this.board.strokes, present: this.board.present(), from: this.news.next }
  }

  paint(cell: number, colour: number) {
    this.board.paint(cell, colour, this.name)
  }

  closed() {
    this.board.painters.delete(this)
    this.board.announce(`${this.name} has left`)
  }
}

const isIndex = (value: number, length: number) => Number.isInteger(value) && value >= 0 && value < length

const hashOf = async (text: string) => new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text))).join()
