import 'web-streams-polyfill/polyfill'
import { utf8 } from '../bytes.js'
import { shared } from '../host.js'
import { tag, toText } from '../web/idl.js'

/** Passes on what `convert` makes of each chunk, and at the end what `rest` gives, unless that is empty. */
class TextStream<Chunk extends { readonly length: number }> {
  readonly #stream: TransformStream<never, Chunk>

  constructor(convert: (chunk: never) => Chunk, rest: () => Chunk) {
    const pass = (chunk: Chunk, to: TransformStreamDefaultController<Chunk>): void => (chunk.length > 0 ? to.enqueue(chunk) : undefined)
    this.#stream = new TransformStream({ transform: (chunk, to) => pass(convert(chunk), to), flush: (to) => pass(rest(), to) })
  }

  get readable(): ReadableStream<Chunk> {
    return this.#stream.readable
  }

  get writable(): WritableStream<never> {
    return this.#stream.writable
  }
}

class TextEncoderStream extends TextStream<Uint8Array> {
  readonly encoding = 'utf-8'

  constructor() {
    // A chunk can end in the first half of a character.
    let half = ''
    const convert = (chunk: unknown): Uint8Array => {
      const text = half + toText(chunk)
      half = /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(-1) : ''
      return utf8(text.slice(0, text.length - half.length))
    }
    super(convert, () => utf8(half))
  }
}

class TextDecoderStream extends TextStream<string> {
  constructor(label?: string, options?: { fatal?: boolean; ignoreBOM?: boolean }) {
    const decoder = new TextDecoder(label, options)
    super(
      (bytes: Uint8Array) => decoder.decode(bytes, { stream: true }),
      () => decoder.decode(),
    )
    Object.assign(this, { encoding: decoder.encoding, fatal: decoder.fatal, ignoreBOM: decoder.ignoreBOM })
  }
}

shared.streamOf = (pieces) =>
  new ReadableStream({
    type: 'bytes',
    async pull(controller) {
      let piece = await pieces.next()
      while (!piece.done && piece.value.length === 0) piece = await pieces.next()
      // The stream takes the buffer away from whoever else has it.
      if (!piece.done) return controller.enqueue(piece.value.slice())
      controller.close()
      controller.byobRequest?.respond(0)
    },
    cancel: async () => void (await pieces.return?.()),
  })

tag(TextEncoderStream, TextDecoderStream)
Object.assign(globalThis, { TextEncoderStream, TextDecoderStream })
