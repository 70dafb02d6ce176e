// Runs one handler in a class behind a gateway and under Node itself, and compares what a client gets. DWCP_SEED draws other cases.
import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { startNode } from '@dwcp/core'
import { testProgram } from '@dwcp/core/testing'
import { IS_WHOLE, SeededRandom } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { digestOf, drawExchange, type Exchange, KINDS, serveOrigin, UPLOADS } from './drawn-exchanges.ts'
import Responder from './responder.ts'
import { buildClass, optionsOf } from './stream-stage.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const ROUNDS = IS_WHOLE ? 12 : 2
/** These belong to the connection. */
const FRAMING = ['connection', 'keep-alive', 'transfer-encoding', 'content-length']
/** What Node's server says of a handler that has thrown. */
const FAILED = 'x-failed'
const shared = await buildClass('responder.ts', false)

interface Seen {
  readonly status: number | undefined
  readonly statusText: string | undefined
  readonly headers: readonly string[]
  readonly body: string
  readonly contentLength: string | undefined
}

async function listen(serve: (request: IncomingMessage, response: ServerResponse) => Promise<void>): Promise<string> {
  const server = createServer((incoming, response) => void serve(incoming, response)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  server.keepAliveTimeout = 0
  return `http://127.0.0.1:${Reflect.get(Object(server.address()), 'port')}`
}

async function serveUnderNode(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  const { method = '', url, headersDistinct } = incoming
  const headers = Object.entries(headersDistinct).flatMap(([name, values = []]) => values.map((value): [string, string] => [name, value]))
  const sent = await buffer(incoming)
  try {
    const body = method === 'GET' || method === 'HEAD' ? null : sent
    const response = await new Responder().fetch(new Request(`http://localhost${url}`, { method, headers, body }))
    const chunks: Buffer[] = []
    for await (const chunk of response.body ?? []) chunks.push(Buffer.from(chunk))
    const whole = Buffer.concat(chunks)
    // The reference states this difference: Node keeps the headers of a packed body that it has unpacked.
    const isUnpacked = method !== 'HEAD' && (response.headers.get('x-digest') ?? digestOf(whole)) !== digestOf(whole)
    const head = [...response.headers].filter(([name]) => !isUnpacked || !/^content-(encoding|length)$/.test(name))
    outgoing.writeHead(response.status, response.statusText || undefined, head.flat()).end(whole)
  } catch {
    outgoing.writeHead(500, [FAILED, 'true']).end()
  }
}

async function visit(url: string, { plan, method, headers, upload, isSlow }: Exchange): Promise<Seen | 'failed'> {
  const [type, body] = (upload && (await UPLOADS[upload.kind]?.(upload.lengthBytes))) ?? []
  const framing = upload?.isChunked ? ['transfer-encoding', 'chunked'] : ['content-length', String(body?.length ?? 0)]
  const head = ['host', 'localhost', ...headers.flat(), ...framing, ...(type === undefined ? [] : ['content-type', type])]
  const query = encodeURIComponent(JSON.stringify(plan))
  const [response]: IncomingMessage[] = await once(
    request(`${url}/?plan=${query}`, { method, headers: head, signal: AbortSignal.timeout(60_000) }).end(body),
    'response',
  )
  if (response === undefined) throw new Error('the event has a response')
  const chunks: Buffer[] = []
  for await (const chunk of response) if (chunks.push(chunk) && isSlow) await sleep(2)
  const whole = Buffer.concat(chunks).toString('latin1')
  if (FAILED in response.headers || (response.statusCode === 500 && response.headers['cache-control'] === 'no-store')) return 'failed'
  // Each form has a boundary of its own.
  const boundary = /^--(.{20,})\r\nContent-Disposition/.exec(whole)?.[1] ?? '\0\0\0\0'
  const text = whole.replaceAll(boundary, 'boundary')
  const lines = Object.entries(response.headersDistinct)
    .filter(([name, values]) => !FRAMING.includes(name) && (name !== 'date' || values?.[0]?.includes('2037')))
    .flatMap(([name, values = []]) => values.map((value) => `${name}: ${value.replace(/boundary=.{20,}/, 'boundary')}`))
  return {
    status: response.statusCode,
    statusText: response.statusMessage,
    headers: lines,
    body: text.length < 1000 ? text : `${text.length} bytes, ${digestOf(text)}`,
    contentLength: response.headers['content-length'],
  }
}

test.each(IS_WHOLE ? [false, true] : [false])(
  'a client gets from a class what it gets from the same handler under Node (sleeps: %s)',
  { timeout: IS_WHOLE ? 900_000 : 120_000 },
  async (sleeps) => {
    await using node = await startNode(optionsOf('a'))
    await node.run(sleeps ? await buildClass('responder.ts', true) : shared, { id: 'responder', durable: true })
    await using web = await serveProgram(node, 'responder')
    const [underNode, origin] = await Promise.all([listen(serveUnderNode), listen(serveOrigin)])
    const kinds = Array.from({ length: ROUNDS }, () => KINDS).flat()
    let failures = 0
    for (const [index, kind] of kinds.entries()) {
      const exchange = drawExchange(new SeededRandom(SEED).stream(`${sleeps} ${index}`), kind, origin)
      const what = `DWCP_SEED=${SEED}, case ${index}: ${JSON.stringify(exchange).replaceAll('long', '')}`
      const explain = (cause: unknown): never => expect.fail(`${what}: ${String(cause)}`)
      const [wanted, seen] = await Promise.all([visit(underNode, exchange), visit(web.url, exchange)]).catch(explain)
      // Node's server knows only a length that the response names. The gateway knows more of them, but none of a body that was piped.
      const isOpen =
        wanted !== 'failed' && (wanted.contentLength === undefined || (exchange.plan.step === 'piped' && exchange.method !== 'HEAD'))
      expect.soft(seen, what).toEqual(isOpen && seen !== 'failed' ? { ...wanted, contentLength: seen.contentLength } : wanted)
      if (wanted === 'failed') failures++
    }
    expect(failures).toBeLessThan(kinds.length / 4)
  },
)

test('a class reads a form whose names are not quoted, as Node 24 does', async () => {
  const program = await testProgram(shared)
  const response = await program.fetch(`/?plan=${JSON.stringify({ kind: 'requestForm', step: 'returned' })}`, {
    method: 'POST',
    headers: { 'content-type': 'multipart/form-data; boundary=b' },
    body: "--b\r\nContent-Disposition: form-data; name=a; filename=e.txt; filename*=utf-8''%C3%A9.txt\r\n\r\none\r\n--b--\r\n",
  })
  expect((await response.formData()).get('a')).toMatchObject({ name: 'é.txt', size: 3 })
})
