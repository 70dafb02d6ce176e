// A class for the tests of a full shard. Its data is random, so that the shard cannot store it in less room.
import { effects, env, Feed, forget } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Files {
  static sleeps = true
  files: Uint8Array[] = []
  visits = 0
  said: Feed<string> = new Feed()

  put(lengthBytes: number): number {
    const bytes = new Uint8Array(lengthBytes)
    for (let at = 0; at < lengthBytes; at += 65_536) crypto.getRandomValues(bytes.subarray(at, at + 65_536))
    return this.files.push(bytes)
  }
  count(): number {
    return this.files.length
  }
  sizes(): number[] {
    return this.files.map(({ length }) => length)
  }
  /** Its answer is much larger than the room that a full shard has. */
  text(): string {
    return 'x'.repeat(900_000)
  }
  /** Counts the visit, and gives as many bytes as the path says. They tell how many files there are. */
  fetch(request: Request): Response {
    const [, kind, lengthText] = new URL(request.url).pathname.split('/')
    const filled = (lengthBytes: number) => new Uint8Array(lengthBytes).fill(this.files.length)
    let left = Number(lengthText)
    this.visits++
    if (kind === 'write') this.put(400_000)
    if (kind !== 'stream') return new Response(filled(left))
    const pull = (controller: ReadableStreamDefaultController): void => {
      controller.enqueue(filled(Math.min(left, 65_536)))
      if ((left -= 65_536) <= 0) controller.close()
    }
    return new Response(new ReadableStream({ pull }))
  }
  visited(): number {
    return this.visits
  }
  /** Leaves garbage that refers to itself. */
  search(): number {
    return Array.from({ length: 500 }, (_, at) => ({ at })).filter((one) => Object.assign(one, { one })).length
  }
  key(): string | undefined {
    return env['KEY']
  }
  say(text: string): void {
    this.said.push(text)
  }
  dropLast(): void {
    this.files.pop()
  }
  remove(): void {
    forget()
  }
  putAfter(delayMs: number, lengthBytes: number): void {
    setTimeout(() => this.put(lengthBytes), delayMs)
  }
  async download(): Promise<number> {
    return this.files.push(await effects<{ load(): Uint8Array }>().load())
  }
}
