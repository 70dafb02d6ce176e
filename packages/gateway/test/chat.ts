import { disconnect, Feed, forget } from '@dwcp/program'

export class Guest {
  said: Feed<string>
  inbox: Feed = new Feed()
  room: Chat
  name: string
  count = 0

  constructor(room: Chat, name: string) {
    this.room = room
    this.name = name
    this.said = room.said
  }
  say(text: string): number {
    this.said.push(`${this.name}:${text}`)
    return ++this.count
  }
  async later(value: unknown): Promise<unknown> {
    await new Promise((resolve) => setTimeout(resolve, 5))
    return value
  }
  message(data: string | Uint8Array): void {
    if (data === 'lobby') this.goTo()
    else if (typeof data === 'string') this.say(data)
    else this.inbox.push(data)
  }
  flood(count: number): void {
    for (let left = count; left > 0; left--) this.inbox.push('x'.repeat(100_000))
  }
  goTo(): void {
    this.said = this.room.lobby
  }
  fail(): void {
    throw new RangeError('no')
  }
  spin(): void {
    while (this.count >= 0) this.count++
  }
  leave(): string {
    disconnect(this, 'thrown out')
    return 'bye'
  }
  erase(): string {
    forget()
    return 'erased'
  }
  closed(): void {
    this.room.left.push(this.name)
  }
}

// oxlint-disable-next-line import/no-default-export -- A program is its default export.
export default class Chat {
  said: Feed<string> = new Feed({ keep: 1_000_000 })
  lobby: Feed<string> = new Feed()
  left: string[] = []
  guests: Guest[] = []

  join(request: Request): Guest {
    const name = new URL(request.url).searchParams.get('name')
    if (name === null) throw Object.assign(new Error('who are you?'), { status: 401 })
    const guest = new Guest(this, name)
    guest.inbox.push({ welcome: name })
    if (name === 'listed') this.guests.push(guest)
    return guest
  }
  announce(text: string): void {
    this.lobby.push(text)
  }
  clearInboxes(): void {
    for (const guest of this.guests) {
      guest.inbox = new Feed()
      guest.inbox.push('cleared')
    }
  }
  spin(): void {
    while (this.left.length >= 0) this.left.length = 0
  }
  gone(): string[] {
    return this.left
  }
  async fetch(request: Request): Promise<Response> {
    return new Response(`<p>${await request.text()}`, { headers: { 'content-type': 'text/html' } })
  }
}
