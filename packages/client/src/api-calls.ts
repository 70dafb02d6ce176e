// The operations of the HTTP API. This file is also bundled for pages, so it uses only what browsers have.
import { fromBase64, PIECE_BYTES, sendImage } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import type { Api, Exchange } from './api.js'
import { answersTo, eventsOf } from './api-answers.js'
import { READS, WITH_EVENTS } from './operations.js'
import { type Json, type Resumption, resumptionOf } from './resumptions.js'
import { digestOf, imageOf } from './upload.js'

/** The options of {@link callOperation}. */
export interface OperationRequest {
  readonly signal?: AbortSignal | undefined
  readonly onEvent?: ((event: Readonly<Record<string, unknown>>) => unknown) | undefined
}

/** The beats of a stream keep a long operation from timing out. */
const HEADERS = { 'content-type': 'application/json', accept: 'text/event-stream' }
/** A piece that comes twice is stored once, and a holder has one place. They need no probe, which could meet a frozen member too. */
const REPEATABLE = ['image.upload', 'program.put', 'kv.renew-lock']
const WITH_MODULE = ['run', 'run-durable', 'upgrade']

/**
 * Calls the operation at a path below `/v1/`, with arguments in JSON, and gives the parsed result. A read is repeated or resumed, and a
 * large module is uploaded in pieces.
 */
export async function callOperation(api: Api, path: string, body: string, options: OperationRequest): Promise<Json> {
  const name = path.replace(/^strict\//, '')
  const isRead = READS.includes(name) || REPEATABLE.includes(name)
  const strictly = (args: object): { path: string; body: string } => ({ path: `strict/${name}`, body: JSON.stringify(args) })
  if (WITH_MODULE.includes(name) && body.length > PIECE_BYTES) {
    const { module, ...args } = JSON.parse(body)
    const upload = typeof module === 'string' ? await uploadModule(api, module, options.signal) : undefined
    if (upload !== undefined) return stream(api, () => strictly({ ...args, upload }), options)
  }
  const { added, take } = resumptionOf(name, body) ?? {}
  const common = { isRead, isStream: WITH_EVENTS.includes(name) }
  if (added === undefined) return stream(api, () => ({ path, body, ...common }), options, take)
  let hasBegun = false
  const next = (): ReturnType<typeof strictly> => ({ ...strictly({ ...JSON.parse(body), ...added() }), ...common })
  try {
    return await stream(api, next, options, (event) => ((hasBegun = true), take?.(event) ?? []))
  } catch (error) {
    if (hasBegun || !isDwcpError(error, 'ERR_CORE_OPERATION')) throw error
    // A node of 3.4.0 cannot resume it. Any other repeats its refusal.
    return stream(api, () => ({ path, body }), options)
  }
}

async function stream(
  api: Api,
  next: Parameters<typeof answersTo>[1],
  { signal, onEvent }: OperationRequest,
  take: Resumption['take'] = (event) => [event],
): Promise<Json> {
  async function* read(exchange: Exchange): AsyncIterable<{ kind: string | undefined; value: Json }> {
    for await (const { event, data } of eventsOf(exchange)) if (data !== undefined) yield { kind: event, value: JSON.parse(data) }
    throw new Error('the connection has ended before the result')
  }
  for await (const { kind, value } of answersTo(api, () => ({ ...next(), headers: HEADERS, signal }), read)) {
    if (kind === 'result') return value
    for (const event of take(value)) await onEvent?.(event)
  }
}

/** Gives the digest, or undefined if the module must be sent with the call: to a node of 3.4.0, or for the node to say what is wrong. */
async function uploadModule(api: Api, base64: string, signal: AbortSignal | undefined): Promise<string | undefined> {
  if (!/^[A-Za-z\d+/]+={0,2}$/.test(base64) || base64.length % 4 !== 0) return undefined
  const image = imageOf(fromBase64(base64))
  const digest = await digestOf(image, signal)
  const send = async (piece: object): Promise<number> =>
    (await callOperation(api, 'strict/image.upload', JSON.stringify({ ...piece, isModule: true }), { signal })).receivedBytes
  try {
    await sendImage(image, { digest, isDisk: false }, send)
    return digest
  } catch (error) {
    if (!isDwcpError(error, 'ERR_CORE_OPERATION') && !isDwcpError(error, 'ERR_CORE_DENIED')) throw error
    return undefined
  }
}
