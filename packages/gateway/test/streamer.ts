// A class that reads and writes streams in each way that the tests need.
import { forget } from '@dwcp/program'

const encoder = new TextEncoder()
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Streamer {
  static sleeps = false
  static transient: string[] = ['response', 'reader', 'stop', 'controller']
  response: Response | undefined
  reader: ReadableStreamDefaultReader<Uint8Array> | undefined
  stop: AbortController | undefined
  controller: ReadableStreamDefaultController<Uint8Array> | undefined
  pulledBytes = 0
  cancelled = 0
  loadedBytes = 0

  async open(url: string): Promise<number> {
    this.stop = new AbortController()
    this.reader = undefined
    this.response = await fetch(url, { method: 'POST', body: 'question', signal: this.stop.signal })
    return this.response.status
  }

  async piece(): Promise<string | undefined> {
    this.reader ??= this.response?.body?.getReader()
    const piece = await this.reader?.read()
    return piece?.value && new TextDecoder().decode(piece.value)
  }

  async count(): Promise<number> {
    let lengthBytes = 0
    for await (const piece of this.response?.body ?? []) lengthBytes += piece.length
    return lengthBytes
  }

  /** Does what libraries do before they read a body whole. */
  async texts(): Promise<string[]> {
    const { response = new Response() } = this
    if (response.body === null) return []
    return Promise.all([response.clone().text(), new Response(response.body).text()])
  }

  async length(): Promise<number | undefined> {
    return (await this.response?.arrayBuffer())?.byteLength
  }

  /** Reads no body until all responses have come. */
  async lengths(url: string, count: number): Promise<number[]> {
    const responses = await Promise.all(Array.from({ length: count }, () => fetch(url, { method: 'POST' })))
    return Promise.all(responses.map(async (response) => (await response.arrayBuffer()).byteLength))
  }

  loadLater(url: string): void {
    const load = async (): Promise<number> => (this.loadedBytes = (await (await fetch(url)).text()).length)
    void load()
  }

  abort(): void {
    this.stop?.abort()
  }

  async cancel(): Promise<void> {
    await (this.reader ?? this.response?.body)?.cancel()
  }

  say(text: string): void {
    if (text === 'end') this.controller?.close()
    else if (text === 'fail') this.controller?.error(new Error('out of words'))
    else this.controller?.enqueue(encoder.encode(text))
  }

  look(): { pulledBytes: number; cancelled: number; loadedBytes: number } {
    return { pulledBytes: this.pulledBytes, cancelled: this.cancelled, loadedBytes: this.loadedBytes }
  }

  admit(): boolean {
    return true
  }

  fetch(request: Request): Response | Promise<Response> {
    const { pathname, searchParams } = new URL(request.url)
    const route = pathname.split('/').at(-1)
    const lengthBytes = Number(searchParams.get('bytes'))
    const cancel = (): void => void this.cancelled++
    if (searchParams.has('forgets')) forget()
    if (route === 'last') return new Response(Object(lastOf(lengthBytes)))
    if (route === 'relay') return fetch(searchParams.get('url') ?? '')
    if (route === 'bytes') return new Response(new Uint8Array(lengthBytes).fill(97))
    if (route === 'said') return new Response(new ReadableStream({ start: (controller) => void (this.controller = controller), cancel }))
    if (route === 'slow') return new Response(Object(slowly()))
    const chunk = new Uint8Array(1 << 18)
    this.pulledBytes = 0
    const pull = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
      if (route === 'broken') throw new Error('no start')
      const piece = chunk.subarray(0, lengthBytes - this.pulledBytes)
      this.pulledBytes += piece.length
      if (piece.length > 0) controller.enqueue(piece)
      else controller.close()
    }
    return new Response(new ReadableStream({ pull, cancel }))
  }
}

async function* lastOf(lengthBytes: number): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(lengthBytes)
  yield new Uint8Array(lengthBytes)
  forget()
  yield new Uint8Array(lengthBytes)
}

async function* slowly(): AsyncGenerator<string> {
  yield 'one '
  await pause(50)
  yield 'two'
}
