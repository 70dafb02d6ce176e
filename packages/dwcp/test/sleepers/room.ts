import { effects, env, Feed, forget, program, schedule } from '@dwcp/program'

const outside = effects<{ charge(cents: number): string }>()
let calls = 0

export class Guest {
  said: Feed<string>
  name: string

  constructor(said: Feed<string>, name: string) {
    this.said = said
    this.name = name
  }
  say(text: string): number {
    this.said.push(`${this.name}: ${text}`)
    return this.said.next
  }
  spin(): void {
    while (this.name !== '') this.name = 'undone'
  }
  closed(): void {
    this.said.push(`${this.name} has left`)
  }
}

// oxlint-disable-next-line import/no-default-export
export default class Room {
  static sleeps = true
  static transient: string[] = ['count', 'open']
  said: Feed<string> = new Feed()
  items: string[] = []
  peer: unknown
  count: () => number
  open: (value: string) => void = () => {}

  constructor(name: string) {
    let counted = 0
    this.count = () => ++counted
    if (name === 'refused') throw new Error('no such room')
  }
  version(): number {
    return 1
  }
  add(item: string): number {
    this.said.push(item)
    return this.items.push(item)
  }
  list(): string[] {
    return this.items
  }
  counts(): [closure: number, module: number] {
    return [this.count(), ++calls]
  }
  currency(): string | undefined {
    return env['CURRENCY']
  }
  waitForDoor(): Promise<string> {
    return new Promise((resolve) => (this.open = resolve))
  }
  knock(text: string): void {
    this.open(text)
  }
  addAfter(ms: number, item: string): void {
    setTimeout(() => this.add(item), ms)
  }
  remind(afterMs: number, item: string): void {
    schedule(this, 'add', { afterMs, args: [item] })
  }
  async pay(cents: number): Promise<string> {
    return outside.charge(cents)
  }
  keepPaying(): void {
    const pay = async (): Promise<void> => {
      while (this.items.push(await outside.charge(this.items.length)));
    }
    void pay()
  }
  poll(): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, 3_600_000))
  }
  addTo(workload: string, name: string, item: string): Promise<number> {
    return program<Room>(workload, name).add(item)
  }
  async spin(afterMs?: number): Promise<void> {
    if (afterMs !== undefined) await new Promise((resolve) => setTimeout(resolve, afterMs))
    this.items.push('undone')
    while (this.items.length > 0) calls++
  }
  fill(bytes: number): void {
    this.peer = Array.from({ length: Math.ceil(bytes / 65_536) }, () => crypto.getRandomValues(new Uint8Array(Math.min(bytes, 65_536))))
  }
  hoard(): void {
    const hoarded: unknown[] = []
    while (this.items.length >= 0) hoarded.push(new Uint8Array(1 << 20))
  }
  keepFunction(isKept: boolean): void {
    this.peer = isKept ? () => {} : undefined
  }
  join(request: Request): Guest {
    const name = request.headers.get('name')
    if (name === null) throw new Error('who are you?')
    return new Guest(this.said, name)
  }
  async close(afterMs?: number): Promise<number> {
    forget()
    if (afterMs !== undefined) await new Promise((resolve) => setTimeout(resolve, afterMs))
    return this.items.length
  }
  static startsOver: string[] = ['calls']
}
