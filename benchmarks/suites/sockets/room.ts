import { Feed } from '@dwcp/program'

/** The worker of workerd keeps as many. */
const KEPT = 10_000

/** A client. The typed one calls the methods, and a plain WebSocket names one by the first letter of its message. */
export class Guest {
  readonly room: Room
  readonly said: Feed<string>
  readonly replies: Feed<string> | undefined

  constructor(room: Room, isPlain: boolean) {
    this.room = room
    this.said = room.said
    this.replies = isPlain ? new Feed({ keep: 16 }) : undefined
  }

  /** Returns the number of the message. */
  store(text: string): string {
    this.room.messages[this.room.count % KEPT] = text
    return String(this.room.count++)
  }

  read(number: string): string {
    return this.room.messages[Number(number) % KEPT] ?? ''
  }

  broadcast(text: string): void {
    this.store(text)
    this.said.push(`!${text}`)
  }

  message(data: string): void {
    const text = data.slice(1)
    if (data[0] === 'b') this.broadcast(text)
    else this.replies?.push(data[0] === 's' ? this.store(text) : this.read(text))
  }
}

// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Room {
  readonly said: Feed<string> = new Feed()
  readonly messages: string[] = []
  count = 0

  join(request: Request): Guest {
    return new Guest(this, request.url.endsWith('?plain'))
  }
}
