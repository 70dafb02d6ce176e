// Draws requests to the class of responder.ts, and plays the server from which that class fetches.
import { createHash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { brotliCompressSync, constants, deflateRawSync, deflateSync, gzipSync } from 'node:zlib'
import type { SeededRandom } from '@dwcp/sim'
import { BODIES, formOf, type Plan, patternOf, STEPS } from './responder.ts'

/** A request, and how its response is made and read. */
export interface Exchange {
  readonly plan: Plan
  readonly method: string
  readonly headers: [string, string][]
  readonly upload: { readonly kind: string; readonly lengthBytes: number; readonly isChunked: boolean } | undefined
  readonly isSlow: boolean
}

type Upload = readonly [type: string, body: Uint8Array]

const PIECE = 256 << 10
const MIB = 1 << 20
/** Each is drawn with its neighbours. A response that is 300 bytes short of 1 MiB is near to fitting into one message with its head. */
const LIMITS = [1, 1, 100, 5000, 5000, 65_536, PIECE, 2 * PIECE, MIB - 300, MIB, MIB + PIECE, 2 * MIB]
const HEADERS: [string, string][] = [
  ['Set-Cookie', 'a=1; Expires=Wed, 21 Oct 2037 07:28:00 GMT'],
  ['set-cookie', 'b=é'],
  ['X-Twice', 'one'],
  ['x-twice', 'two'],
  ['x-latin', 'Grüße \xff\xa0'],
  ['x-empty', ''],
  ['x-spaces', ' a \t b '],
  ['x-long', 'long'.repeat(500)],
  ['cookie', 'a=1'],
  ['cookie', 'b=2'],
]
const RESPONSE_HEADERS: [string, string][] = [
  ...HEADERS,
  ['content-type', 'text/html; charset=latin1'],
  ['content-disposition', 'attachment; filename="é.txt"'],
  ['content-encoding', 'gzip'],
  ['date', 'Wed, 21 Oct 2037 07:28:00 GMT'],
]
const brotli = (bytes: Uint8Array): Uint8Array => brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } })
/** What the server says, and how it packs. */
const CODINGS: readonly (readonly [string | undefined, (bytes: Uint8Array) => Uint8Array])[] = [
  [undefined, (bytes) => bytes],
  ['identity', (bytes) => bytes],
  ['gzip', gzipSync],
  ['X-GZIP', gzipSync],
  ['deflate', deflateSync],
  ['deflate', deflateRawSync],
  ['br', brotli],
  ['gzip, br', (bytes) => brotli(gzipSync(bytes))],
  ['zstd', zstdFrameOf],
  ['gzip, other', gzipSync],
]
const part = (head: string, content: string): string => `--b\r\n${head}\r\n\r\n${content}\r\n`
const multipart = (one: string): Upload => ['multipart/form-data; boundary="b"', Buffer.from(`${one}--b--\r\n`)]

export const UPLOADS: Readonly<Record<string, (lengthBytes: number) => Upload | Promise<Upload>>> = {
  bytes: (lengthBytes) => ['Application/X-Bytes; A=b', patternOf(lengthBytes)],
  text: (lengthBytes) => ['text/plain', Buffer.from('\ufeffé€😀'.repeat(lengthBytes / 12 + 1)).subarray(0, lengthBytes)],
  parameters: () => ['application/x-www-form-urlencoded', Buffer.from('?a=1&a=%C3%A9+%ff&&b&=c&é=%')],
  async form(lengthBytes) {
    const form = new Response(formOf(lengthBytes))
    return [form.headers.get('content-type') ?? '', new Uint8Array(await form.arrayBuffer())]
  },
  base64Form: () => multipart(part('Content-Disposition: form-data; name="a"; filename="a"\r\nContent-Transfer-Encoding: base64', 'w6k=')),
  namelessForm: () => multipart(part('Content-Disposition: form-data', 'a')),
}

/** The kinds with the most variants come more often. */
export const KINDS: readonly string[] = [...Object.keys(BODIES), ...Array<string>(6).fill('fetched'), 'requestForm', 'requestForm']

export function drawExchange(random: SeededRandom, kind: string, originUrl: string): Exchange {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item
  const some = <Item>(items: readonly Item[]): Item[] => items.filter(() => random.chance(0.3))
  const near = (limits: readonly number[]): number => pick(limits) + random.below(3) - 1
  const needsUpload = kind.startsWith('request') || kind === 'forwarded'
  const method = pick(needsUpload ? ['POST', 'POST', 'PUT', 'PATCH', 'DELETE'] : ['GET', 'GET', 'GET', 'HEAD', 'POST', 'OPTIONS'])
  const lengthBytes = near(LIMITS)
  const status = pick(kind === 'none' || random.chance(0.1) ? [200, 204, 205, 304] : [200, 200, 201, 206, 404, 500, 599])
  const served = { lengthBytes, status: random.chance(0.05) ? 999 : status, coding: random.below(CODINGS.length) }
  const more = { headers: some(HEADERS), isChunked: random.chance(0.3), redirect: pick([0, 0, 0, 302, 303, 307]) }
  const declared: [string, string][] = method === 'HEAD' && kind === 'none' && status === 200 ? [['content-length', '1234']] : []
  const plan = {
    kind,
    lengthBytes,
    chunkBytes: Math.max(pick([1, 7, 4096, PIECE - 1, PIECE + 1, MIB]), Math.ceil(lengthBytes / 1500)),
    pauses: random.chance(0.3),
    status,
    statusText: pick(['', '', 'Fine', 'Très bien']),
    headers: [...some(RESPONSE_HEADERS), ...declared],
    // Node itself garbles a stream that reuses its buffer, if that is cloned or read whole.
    step: random.chance(0.5) || kind === 'reusingStream' ? 'returned' : pick(Object.keys(STEPS)),
    origin: `${originUrl}/?served=${encodeURIComponent(JSON.stringify({ ...served, ...more }))}`,
  }
  const uploads = Object.keys(UPLOADS).filter((name) => (kind === 'requestForm' ? name !== 'text' : name !== 'form'))
  const upload = { kind: pick(uploads), lengthBytes: near([1, 100, 65_536, PIECE, MIB - 20_000]), isChunked: random.chance(0.5) }
  return { plan, method, headers: some(HEADERS), upload: needsUpload ? upload : undefined, isSlow: random.chance(0.3) }
}

/** Answers as the query says. Its headers tell what it has got, and the digest of what it sends. */
export async function serveOrigin(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { searchParams } = new URL(request.url ?? '', 'http://origin')
  const { lengthBytes, status, coding, headers, isChunked, redirect } = JSON.parse(searchParams.get('served') ?? '')
  const got = await buffer(request)
  if (redirect > 0 && !searchParams.has('again')) return void response.writeHead(redirect, { location: `${request.url}&again` }).end()
  const [name, pack] = CODINGS[coding] ?? []
  const body = [204, 205, 304].includes(status) ? undefined : pack?.(patternOf(lengthBytes))
  const sent = Object.entries(request.headers).filter(([header]) => /^(x-|cookie|content-type)/.test(header))
  const head = [...headers.flat(), 'x-got', `${request.method} ${digestOf(got)} ${digestOf(JSON.stringify(sent))}`]
  if (body !== undefined) head.push('x-digest', digestOf(body))
  if (body !== undefined && name !== undefined) head.push('content-encoding', name)
  if (body !== undefined && !isChunked) head.push('content-length', String(body.length))
  response.sendDate = false
  response.writeHead(status, head).end(body)
}

export const digestOf = (bytes: Uint8Array | string): string => createHash('sha1').update(bytes).digest('hex')

/** A frame of raw blocks (RFC 8878), since Node 20 cannot pack zstd. */
function zstdFrameOf(bytes: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0, 0x38])]
  for (let at = 0; at === 0 || at < bytes.length; at += 65_536) {
    const block = bytes.subarray(at, at + 65_536)
    const head = Buffer.alloc(3)
    head.writeUIntLE(8 * block.length + Number(at + 65_536 >= bytes.length), 0, 3)
    parts.push(head, block)
  }
  return Buffer.concat(parts)
}
