// A chat room. Its fields are its whole state: they outlive a save, a restart and a move, and no code stores them.
import { env, Feed } from '@dwcp/core/program'
import page from './page/index.html'

export default class Room {
  /** Each room has a heap of its own, and lies on the disk while nothing happens in it. Its sockets stay open meanwhile. */
  static sleeps = true
  said = new Feed<{ name: string; text: string }>()

  /** Answers the requests of `--http`. */
  fetch() {
    return new Response(page, { headers: { 'content-type': 'text/html; charset=utf-8' } })
  }

  /** Answers each socket of `--socket join`. It throws to refuse one. */
  join(request: Request) {
    const name = new URL(request.url).searchParams.get('name')
    if (!name || name.length > 24) throw new Error('a name has 1 to 24 characters')
    console.log(`${name} has joined`)
    return new Guest(this, name)
  }

  say(name: string, text: string) {
    // A browser can send anything, whatever the types say.
    if (typeof text !== 'string' || text.length > 500) throw new Error('a line has at most 500 characters')
    this.said.push({ name, text })
  }
}

/** One visitor. The browser reaches the methods and feeds of this class, and nothing else. */
export class Guest {
  room: Room
  name: string
  said: Room['said']

  constructor(room: Room, name: string) {
    this.room = room
    this.name = name
    this.said = room.said
  }

  greeting() {
    return `${env['GREETING'] ?? 'Hello'}, ${this.name}`
  }

  say(text: string) {
    this.room.say(this.name, text)
  }

  closed() {
    console.log(`${this.name} has left`)
  }
}
