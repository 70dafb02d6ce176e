import 'web-streams-polyfill/polyfill'

const textStream = (convert: (chunk: never) => string | Uint8Array, rest: () => string = () => '') =>
  new TransformStream({
    transform: (chunk: never, controller) => controller.enqueue(convert(chunk)),
    flush: (controller) => [rest()].filter(Boolean).forEach((text) => controller.enqueue(text)),
  })

Object.assign(globalThis, {
  TextEncoderStream: function TextEncoderStream() {
    return textStream((text: string) => new TextEncoder().encode(text))
  },
  TextDecoderStream: function TextDecoderStream(label?: string) {
    const decoder = new TextDecoder(label)
    return textStream(
      (bytes: Uint8Array) => decoder.decode(bytes, { stream: true }),
      () => decoder.decode(),
    )
  },
})
