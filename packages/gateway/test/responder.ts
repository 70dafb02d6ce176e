// A class that makes the response which its request describes. It runs under Node as it is.

/** What to answer. It travels as JSON in the query. */
export interface Plan {
  /** A key of {@link BODIES}. */
  readonly kind: string
  readonly lengthBytes: number
  readonly chunkBytes: number
  /** Whether a source of chunks waits for a timer now and then. */
  readonly pauses: boolean
  readonly status: number
  readonly statusText: string
  readonly headers: [string, string][]
  /** The key in {@link STEPS} of what happens to the response before it is returned. */
  readonly step: string
  /** Where a response is fetched from. */
  readonly origin: string
}

const WORDS = '\ufeffa é € 😀 \ud800 \0 "\r\n&=+%'

/** Bytes in which a chunk that is lost, repeated or overwritten shows, since their period is a prime. */
export function patternOf(lengthBytes: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(lengthBytes)
  for (let at = 0; at < Math.min(1009, lengthBytes); at++) bytes[at] = (at * at + 7 * at + 1) % 1009
  for (let filled = 1009; filled < lengthBytes; filled *= 2) bytes.copyWithin(filled, 0, filled)
  return bytes
}

/** Text of exactly so many bytes in UTF-8. */
function textOf(lengthBytes: number): string {
  const wordBytes = new TextEncoder().encode(WORDS).length
  return WORDS.repeat(Math.floor(lengthBytes / wordBytes)) + 'x'.repeat(lengthBytes % wordBytes)
}

async function* chunksOf({ lengthBytes, chunkBytes, pauses }: Plan, reuses: boolean): AsyncGenerator<Uint8Array> {
  const whole = patternOf(lengthBytes)
  const buffer = new Uint8Array(chunkBytes)
  for (let at = 0, count = 0; at < lengthBytes; at += chunkBytes, count++) {
    if (pauses && count % 64 < 2) await new Promise((resolve) => setTimeout(resolve, 1))
    const chunk = whole.subarray(at, at + chunkBytes)
    buffer.set(chunk)
    yield reuses ? buffer.subarray(0, chunk.length) : chunk
  }
}

function streamOf(chunks: AsyncIterator<Uint8Array>): ReadableStream<Uint8Array> {
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const { done, value } = await chunks.next()
    if (done) controller.close()
    else controller.enqueue(value)
  }
  return new ReadableStream({ pull }, { highWaterMark: 0 })
}

export function formOf(lengthBytes: number): FormData {
  const form = new FormData()
  form.append('a "name"\né', textOf(60).slice(1))
  form.append('file', new File([patternOf(lengthBytes)], 'ü "x";.bin', { type: 'Image/PNG' }))
  form.append('file', new Blob([]))
  form.append('', '')
  return form
}

/** Each gives a body or a whole response. */
export const BODIES: Readonly<Record<string, (plan: Plan, request: Request) => unknown>> = {
  none: () => null,
  string: ({ lengthBytes }) => textOf(lengthBytes),
  bytes: ({ lengthBytes }) => patternOf(lengthBytes),
  buffer: ({ lengthBytes }) => patternOf(lengthBytes).buffer,
  dataView: ({ lengthBytes }) => new DataView(patternOf(lengthBytes + 9).buffer, 3, lengthBytes),
  words: ({ lengthBytes }) => new Uint16Array(patternOf(lengthBytes + 8).buffer, 2, lengthBytes >> 1),
  blob: ({ lengthBytes }) => new Blob([patternOf(lengthBytes), WORDS], { type: 'Text/X; a=B' }),
  slice: ({ lengthBytes }) => new Blob(['ab', new Blob([patternOf(lengthBytes)]), 'cd']).slice(1, -3),
  blobStream: ({ lengthBytes }) => new Blob([patternOf(lengthBytes)]).stream(),
  form: ({ lengthBytes }) => formOf(lengthBytes),
  parameters: ({ lengthBytes }) => new URLSearchParams({ [WORDS]: textOf(lengthBytes % 5000), b: '' }),
  generator: (plan) => chunksOf(plan, false),
  reusingGenerator: (plan) => chunksOf(plan, true),
  async *strings({ lengthBytes }) {
    // Node 20 hangs at an empty chunk.
    yield* [textOf(lengthBytes + 1), WORDS]
  },
  stream: (plan) => streamOf(chunksOf(plan, false)),
  reusingStream: (plan) => streamOf(chunksOf(plan, true)),
  decoded: (plan) => new Response(textOf(plan.lengthBytes)).body?.pipeThrough(new TextDecoderStream()).pipeThrough(new TextEncoderStream()),
  requestBody: (_, request) => request.body,
  requestBytes: (_, request) => request.arrayBuffer(),
  requestText: (_, request) => request.text(),
  requestBlob: (_, request) => request.blob(),
  requestForm: (_, request) => request.formData(),
  requestHeaders: (_, { headers, method }) => JSON.stringify([method, [...headers].filter(([name]) => /^(x-|cookie|content-)/.test(name))]),
  json: (plan) => Response.json({ text: textOf(plan.lengthBytes) }, plan),
  redirect: () => Response.redirect('http://example.test/é?ü#x', 307),
  fetched: ({ origin }, { method }) => fetch(origin, { method: method === 'HEAD' ? method : 'GET' }),
  forwarded: async ({ origin }, request) => {
    const { method, headers } = request
    // Node 20 cannot send a buffer again after a redirect.
    const body = method === 'GET' || method === 'HEAD' ? null : await request.blob()
    return fetch(origin, { method, body, headers: [...headers].filter(([name]) => /^(x-|cookie|content-type)/.test(name)) })
  },
}

export const STEPS: Readonly<Record<string, (response: Response) => Response | Promise<Response>>> = {
  returned: (response) => response,
  wrapped: (response) => new Response(response.body, response),
  cloned: (response) => response.clone(),
  piped: (response) => new Response(response.body?.pipeThrough(new TransformStream()), response),
  read: async (response) => new Response(response.body && (await response.arrayBuffer()), response),
}

// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Responder {
  static sleeps = false

  async fetch(request: Request): Promise<Response> {
    const plan: Plan = JSON.parse(new URL(request.url).searchParams.get('plan') ?? '')
    const made = await BODIES[plan.kind]?.(plan, request)
    const response = made instanceof Response ? made : new Response(made as ConstructorParameters<typeof Response>[0], plan)
    return STEPS[plan.step]?.(response) ?? response
  }
}
