// Random calls of the Web APIs. They leave out what the reference lists as different, and what differs between versions of Node.
import type { Draw, Loose, Note, Subject } from './draw.ts'

const PIECES = [
  'a',
  'b',
  'B',
  '1',
  ' ',
  '+',
  '&',
  '=',
  '?',
  '#',
  '/',
  '.',
  '..',
  ':',
  '@',
  '%',
  '%41',
  '%2e',
  '%C3%A4',
  '%ff',
  '%e2%82',
  "'",
  '~',
  '*',
  '\t',
  '\n',
  '\0',
  '\\',
]
const WIDE = [...PIECES, 'ä', '€', '😀', '\ud800', '\udc00', '\ufeff', '\uffff']
const STARTS = [
  'http://a',
  'https://u:p@Example.com:443/',
  'http://bücher.de/',
  'http://[::1]:80/',
  'http://0x7f.1/',
  'ws://a/b?c=d#e',
  'file:///c',
  'x://h/',
  '//b/',
  '/',
  '',
]
const URL_PARTS = ['href', 'protocol', 'username', 'password', 'host', 'hostname', 'port', 'pathname', 'search', 'hash']
const NAMES = ['a', 'A', 'b', 'Set-Cookie', 'set-cookie', 'cookie', 'Content-Type', 'x-1', 'a b', '', 'ä', 1]
const VALUES = ['1', 'a, b', ' c\t', '', 'ä', '\nd', 'e\nf', 'g\0', '€', '\x7f', '\xa0', 2, null, undefined]
const BYTES = [0, 0x41, 0x7f, 0x80, 0xa4, 0xbb, 0xbf, 0xc0, 0xc3, 0xd8, 0xdc, 0xe0, 0xe2, 0xed, 0xef, 0xf0, 0x9f, 0xf4, 0xfe, 0xff]

const odd = (draw: Draw): unknown => (draw.below(6) ? draw.text(WIDE, 2) : draw.one([1, null, undefined, true, ['a', 'b'], {}]))
const bytes = (draw: Draw): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(draw.many(6, () => (draw.below(3) ? [draw.one(BYTES)] : [...new TextEncoder().encode(draw.one(WIDE))])).flat())

function pairs(draw: Draw, pair: () => unknown[]): Loose {
  const list = draw.many(4, pair) as [string, string][]
  return draw.one([list, list, new Map(list), Object.fromEntries(list), new Set(list), [...list, ['a']], ['ab'], undefined])
}

async function callMethods(
  draw: Draw,
  note: Note,
  list: Loose,
  methods: string[],
  pair: () => unknown[],
  state: () => unknown,
): Promise<void> {
  const iterator = list[draw.one(['entries', 'keys', 'values'])]()
  for (let left = 6; left > 0; left--) {
    const method = draw.one(methods)
    const args = pair().slice(0, draw.one([2, 2, 2, 2, 1, 1, 0]))
    await note([method, args], () => list[method](...args))
    await note('state', () => [state(), draw.below(2) && iterator.next().value])
  }
  await note('forEach', () => {
    const all: unknown[] = []
    list.forEach((...args: unknown[]) => void all.push(args))
    return all
  })
}

const QUERY_METHODS = ['append', 'append', 'set', 'delete', 'get', 'getAll', 'has', 'sort', 'toString']
const queryPair = (draw: Draw) => () => [draw.below(2) ? draw.one(['a', 'b']) : odd(draw), draw.below(2) ? '1' : odd(draw)]
const headerPair = (draw: Draw) => () => [
  draw.one(draw.below(5) ? NAMES.slice(0, 8) : NAMES),
  draw.one(draw.below(5) ? VALUES.slice(0, 6) : VALUES),
]

function bodyOf(draw: Draw, hasStreams: boolean): Loose {
  const content = bytes(draw)
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(49)
    yield Uint8Array.of(50)
  }
  const plain = [
    null,
    undefined,
    '',
    draw.text(WIDE),
    '{"a":[1]}',
    5,
    content,
    content.buffer,
    new DataView(content.buffer),
    new URLSearchParams({ a: 'ä b' }),
    chunks(),
  ]
  const { Blob: Whole, ReadableStream: Stream } = globalThis as Loose
  return draw.one(hasStreams ? [...plain, new Whole([content], { type: 'A/b' }), Stream.from(chunks())] : plain)
}

async function useBody(draw: Draw, note: Note, first: Loose, keys: string[]): Promise<void> {
  const made = [first]
  const uses: Record<string, (one: Loose) => unknown> = {
    text: (one) => one.text(),
    json: (one) => one.json(),
    arrayBuffer: (one) => one.arrayBuffer(),
    bytes: (one) => one.bytes(),
    blob: async (one) => (await one.blob()).size,
    clone: (one) => made.push(one.clone()),
    body: (one) => [one.body === null, one.body === one.body],
    lock: (one) => one.bodyUsed || void one.body?.getReader(),
    cancel: (one) => void one.body?.cancel().catch(() => {}),
    pass: (one) => made.push(keys.includes('method') ? new Request(one) : new Response(one.body, one)),
    async iterate(one) {
      const all = []
      for await (const chunk of (!one.bodyUsed && one.body) || []) all.push(...chunk)
      return all
    },
  }
  for (let left = 4; left > 0; left--) {
    const index = draw.below(made.length)
    const use = draw.one(Object.keys(uses))
    await note([index, use], () => uses[use]?.(made[index]))
    await note('state', () => [made[index].bodyUsed, made[index].headers, keys.map((key) => made[index][key])])
  }
}

function valueOf(draw: Draw, made: unknown[], depth: number): unknown {
  const child = (): unknown => (depth > 0 ? valueOf(draw, made, depth - 1) : draw.one([1, 'a', null]))
  const fill = (object: object): object => {
    made.push(object)
    for (const key of draw.many(3, () => draw.one(['a', 'b', '0', '5', '__proto__'])))
      Object.defineProperty(object, key, { value: child(), enumerable: draw.below(8) > 0, configurable: true, writable: true })
    return object
  }
  const buffer = (): ArrayBuffer =>
    (made.find((one) => one instanceof ArrayBuffer) ?? made[made.push(Uint8Array.of(1, 2, 3, 4).buffer) - 1]) as never
  return draw.one<() => unknown>([
    () => draw.one([undefined, -0, Number.NaN, 5n, true, '\ud800\0']),
    () =>
      draw.one([
        Object(1),
        Object('a'),
        Object(false),
        Object(2n),
        new Date(5),
        new Date(Number.NaN),
        Object.assign(/a/gi, { lastIndex: 1 }),
      ]),
    () => fill({}),
    () => fill([]),
    () =>
      fill(
        draw.one([
          Object.create(null),
          new (class Point {
            x = 1
          })(),
          {
            get a() {
              return 1
            },
          },
          { [Symbol.iterator]: 1 },
        ]),
      ),
    () => new Map(draw.many(2, () => [child(), child()])),
    () => new Set(draw.many(2, child)),
    () =>
      Object.assign(
        new (draw.one([Error, TypeError, RangeError, class Own extends Error {}]))('no', draw.options({ cause: [1, { a: 1 }] })),
        { code: 1 },
      ),
    () => draw.one([buffer(), new Uint8Array(buffer(), 1, 2), new Int16Array(buffer()), new DataView(buffer(), 2)]),
    () => new Blob(['ab'], { type: 'a/b' }),
    () => draw.one(made.length > 0 ? made : [0]),
    () => (draw.below(3) ? 0 : draw.one([() => {}, Symbol.iterator, new WeakMap(), new Proxy({}, {}), [].keys()])),
  ])()
}

/** Where Node 20 departs from the standard, and from the engine and Node 24. It misreads a path only with a scheme that it does not know. */
const MISREAD: Record<string, RegExp> = { port: /^\D+\d/, host: /^\s*:|:\D/, pathname: /\.|%2e/i }

export const subjects: Record<string, Subject> = {
  async URL(draw, note) {
    const args = [draw.one(STARTS) + draw.text(WIDE), ...draw.many(1, () => draw.one([...STARTS, undefined]))] as [string]
    if (String(args).includes('x:') && MISREAD['pathname']?.test(args[0])) return
    // Once it is optimized, `canParse` of Node 20 refuses Latin-1.
    if (!/ü|ä/.test(String(args))) await note(['canParse', args], () => URL.canParse(...args))
    await note('parse', () => URL.parse(...args))
    const url = await note('new', () => new URL(...args))
    if (url === undefined) return
    const query = url.searchParams
    for (let left = 3; left > 0; left--) {
      const part = draw.one(URL_PARTS)
      const value = draw.below(2) ? odd(draw) : draw.one(['https', 'b:81', '8080', '80', 'a=1&b', 'http://c/?d=1', ''])
      if (typeof value === 'string' && MISREAD[part]?.test(value) && (part !== 'pathname' || url.protocol === 'x:')) continue
      await note([part, value], () => void (url[part] = value))
      await note('state', () => [URL_PARTS.map((one) => url[one]), url.origin, JSON.stringify(url), query, query === url.searchParams])
    }
    await callMethods(draw, note, query, QUERY_METHODS, queryPair(draw), () => url)
  },
  async URLSearchParams(draw, note) {
    const init = draw.below(2)
      ? pairs(draw, () => [draw.text(PIECES, 2), odd(draw)])
      : draw.text(draw.below(2) ? PIECES : WIDE.filter((one) => one[0] !== '%'), 12)
    const query = await note(init, () => new URLSearchParams(init))
    if (query)
      await callMethods(draw, note, query, QUERY_METHODS, queryPair(draw), () => [String(query), query.size, new URLSearchParams(query)])
  },
  async Headers(draw, note) {
    const init = pairs(draw, headerPair(draw))
    const headers = await note(init, () => new Headers(init))
    const methods = ['append', 'append', 'set', 'delete', 'get', 'has', 'getSetCookie']
    if (headers) await callMethods(draw, note, headers, methods, headerPair(draw), () => new Headers(headers))
  },
  async Request(draw, note) {
    const url = draw.one(draw.below(8) ? ['http://A/b/../c?d#e', new URL('https://a')] : ['/a', 'http://u:p@a/', ''])
    const init = {
      ...draw.options(
        {
          method: ['GET', 'head', 'a b', 'TRACE'],
          redirect: ['manual', 'no'],
          credentials: ['omit'],
          cache: ['no-store'],
          mode: ['same-origin', 'navigate'],
          keepalive: [0],
          integrity: ['a'],
        },
        8,
      ),
      ...draw.options({ headers: [{ 'Content-Type': 'a/b' }, [['a', '1']], new Map([['b', '2']])] }),
    }
    const whole = { method: draw.one(['post', 'PUT', 'PATCH', 'report']), body: bodyOf(draw, true), duplex: 'half', ...init }
    const request = await note([url, whole], () => new Request(url, whole))
    const keys = [
      'url',
      'method',
      'redirect',
      'credentials',
      'cache',
      'mode',
      'keepalive',
      'integrity',
      'referrer',
      'destination',
      'duplex',
    ]
    if (request) await useBody(draw, note, request, keys)
  },
  async Response(draw, note) {
    const init = draw.options({
      status: [200, 201, 204, 304, '404', 404.5, 599, 199, 600, null],
      statusText: ['Fine', 'ä', 'a\nb', 1],
      headers: [{ 'content-type': 'a/b' }, new Headers({ a: '1' })],
    })
    const [method, ...args] = draw.one<Loose[]>([
      ...Array.from({ length: 4 }, () => ['new', bodyOf(draw, true), init]),
      ['json', draw.one([{ a: 'ä' }, null, undefined, 1n, '']), init],
      ['redirect', draw.one(['http://A/b c', 'nowhere']), draw.one([undefined, 301, 308, 200])],
      ['error'],
    ])
    const response = await note([method, args], () => (method === 'new' ? new Response(...args) : (Response as Loose)[method](...args)))
    if (response) await useBody(draw, note, response, ['status', 'statusText', 'ok', 'type', 'url', 'redirected'])
  },
  async Blob(draw, note) {
    const parts = draw.many(3, () => draw.one([draw.text(WIDE), bytes(draw), bytes(draw).buffer, new Blob(['b']), 5])) as never
    const options = draw.options({ type: ['A/b', 'ä'], lastModified: [5] })
    const blob = await note([parts, options], () => (draw.below(2) ? new Blob(parts, options) : new File(parts, 'a/b.txt', options)))
    const range = draw.many(2, () => draw.below(20) - 8)
    const slice = await note(range, () => blob.slice(...range))
    for (const method of ['text', 'arrayBuffer', 'bytes']) await note(method, () => slice[method]())
    await note('stream', () => new Response(slice.stream()).arrayBuffer())
  },
  async FormData(draw, note) {
    const form = new FormData()
    const pair = () => [
      draw.one(['a', 'b', 'ä"', 1]),
      draw.one(['1', 'a\nb\r', 2, null, new Blob(['b']), new File(['c'], 'c.txt', { type: 'a/b' })]),
    ]
    for (let left = 5; left > 0; left--) {
      const method = draw.one(['append', 'append', 'set', 'delete', 'get', 'getAll', 'has'])
      const args = pair()
      await note([method, args], () => [(form as Loose)[method](...args), form])
    }
    if ([...form].length > 0) await note('as a body', () => new Response(form).formData())
  },
  async structuredClone(draw, note) {
    const value = valueOf(draw, [], 3)
    await note(value, () => [structuredClone(value), value])
    const buffer = bytes(draw).buffer
    await note('transfer', () => [structuredClone({ buffer }, { transfer: [buffer] }), buffer.byteLength])
  },
  async encoders(draw, note) {
    const text = draw.text(WIDE)
    const room = new Uint8Array(draw.below(9))
    await note(['encode', text], () => [...new TextEncoder().encode(text)])
    await note(['encodeInto', room.length], () => [new TextEncoder().encodeInto(text, room), room])
    await note('btoa', () => btoa(text))
    const base64 = draw.text(['QQ', 'QUI', 'QUJD', '=', '/+', ' ', '\n', '-', 'ä'], 3)
    await note(['atob', base64], () => atob(base64))
    await decode(draw, note, new TextDecoder('utf-8', draw.options({ fatal: [true], ignoreBOM: [true] })))
  },
}

export async function decode(draw: Draw, note: Note, decoder: InstanceType<typeof TextDecoder>): Promise<void> {
  const whole = bytes(draw)
  const cut = draw.below(whole.length + 1)
  await note([decoder.encoding, decoder.fatal, decoder.ignoreBOM, whole], () =>
    decoder.decode(draw.one([whole, whole.buffer, new DataView(whole.buffer)])),
  )
  // If the first piece gives no character, Node drops a byte order mark that begins the second, also where it does not begin the text.
  if (cut > 0 && [0xef, 0xbb, 0xbf].every((byte, at) => whole[cut + at] === byte)) return
  await note(cut, () => decoder.decode(whole.subarray(0, cut), { stream: true }) + decoder.decode(whole.subarray(cut)))
}
