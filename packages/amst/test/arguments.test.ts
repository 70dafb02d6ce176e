import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as amst from '../src/index.ts'

/** Calls a method as a program without a compiler would. */
const call = async (target: object, method: string, ...given: readonly unknown[]): Promise<unknown> =>
  Reflect.apply(Reflect.get(target, method), target, given)

const NUMBERS = [-1, Number.NaN, 'many']
const TIMEOUTS = [...NUMBERS, 0, 2 ** 31, Infinity]

test('each function and method refuses a wrong argument at once, by its name', async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-arguments-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const plain = { nodeId: 'a', plaintext: true }
  const own = { self: 'a', plaintext: true, directory: { lookup: () => [], async *changes() {} } }
  await using server = await amst.listen({ ...plain, nodeId: 'b' })
  await using session = await amst.connect(server.address, { ...plain, streams: 1 })
  await using transport = await amst.createTransport(own)
  await using served = await amst.openTreeDirectory(root, { isReadOnly: true })
  const at = server.address
  const bytes = new Uint8Array(1)
  const shared = {
    plaintext: ['yes'],
    tls: ['pem'],
    trust: [{}],
    clock: [{}],
    logger: [7],
    limits: [7],
    carriers: [['shm']],
    datagrams: ['no'],
  }
  const sent = { signal: [{}], class: ['urgent'], onProgress: [7] }

  /** The target, the method, good arguments, and wrong values for options, which are the last argument, or by position. */
  const cases: readonly (readonly [object, string, readonly unknown[], Readonly<Record<string, readonly unknown[]>>])[] = [
    [
      amst,
      'connect',
      [at, plain],
      { ...shared, nodeId: ['', 7, undefined], timeoutMs: TIMEOUTS, streams: [0, 1.5], mode: ['fast'], expect: [7] },
    ],
    [
      amst,
      'connect',
      [at, plain],
      { '0 address': [7, undefined, { host: '127.0.0.1', port: 0 }], '1 options': [undefined], rateBytesPerSecond: NUMBERS },
    ],
    [amst, 'listen', [plain], { ...shared, nodeId: [''], host: [7], port: [...NUMBERS, 65_536], accept: [true], addresses: ['127.0.0.1'] }],
    [amst, 'createTransport', [own], { ...shared, self: [''], directory: [{}], listen: [7], services: [{ a: 7 }], streams: [4] }],
    [amst, 'createTransport', [own], { dialTimeoutMs: TIMEOUTS, redialMs: NUMBERS, waitingMessages: [...NUMBERS, 0.5] }],
    [amst, 'requestEnrollment', [at, { request: async () => '' }], { request: ['text', undefined], signal: [{}] }],
    [amst, 'fileSource', [import.meta.filename, {}], { '1 options': [7] }],
    [amst, 'openTransferJournal', [join(root, 'journal'), {}], { retentionMs: NUMBERS, entries: NUMBERS, clock: [{}] }],
    [amst, 'openTreeDirectory', [root, {}], { isReadOnly: ['no'], allowsLinksOut: ['no'], staging: [7] }],
    [
      amst,
      'sendTree',
      [session, [root], {}],
      { ...sent, '0 session': [undefined], '1 paths': [root, [7]], resumes: ['no'], directory: [7] },
    ],
    [served, 'get', [session, ['a'], {}], { '0 session': [undefined], '1 paths': ['a', [7]], comparesContents: ['no'] }],
    [served, 'serve', [session, () => undefined], { '0 session': [undefined], '1 onTree': [7] }],
    [amst, 'listenV1', [{ plaintext: true }], { port: NUMBERS, from: ['127.0.0.1'], onRefused: [7] }],
    [
      amst,
      'sendV1',
      [at, bytes, { plaintext: true }],
      { '1 source': ['text'], timeoutMs: TIMEOUTS, idleTimeoutMs: [...NUMBERS, 0], closeTimeoutMs: NUMBERS },
    ],
    [
      session,
      'send',
      [bytes, {}],
      { ...sent, '0 source': ['text', new ArrayBuffer(1), { stream: 7 }], name: [7], metadata: ['text'], resume: [7] },
    ],
    [
      session,
      'request',
      ['c', bytes, {}],
      { '0 channel': [7], '1 payload': ['text', new ArrayBuffer(1)], timeoutMs: NUMBERS, signal: [{}] },
    ],
    [session, 'notify', ['c', bytes, {}], { '1 payload': ['text', new Uint16Array(1)], expiresAtMs: [Number.NaN], datagram: ['no'] }],
    [session, 'handle', ['c', async () => undefined], { '0 channel': [7], '1 handler': [undefined] }],
    [session, 'receiveObject', ['n', async () => undefined], { '0 name': [7], '1 on': [undefined] }],
    [session, 'setRate', [1000, 'send'], { '1 direction': ['both'] }],
    [transport, 'send', ['b', 'c', bytes, {}], { '0 to': [7, ''], '1 channel': [7], '2 payload': ['text'], expiresAtMs: ['soon'] }],
    [transport, 'sendObject', ['b', 'c', bytes, { class: 'bulk' }], { ...sent, '0 to': [7], '1 channel': [7], '2 source': ['text'] }],
    [
      transport,
      'openLanes',
      ['b', 'n', { count: 1, class: 'bulk' }],
      { '0 to': [7, ''], '1 name': [7], count: [0, 17], class: ['urgent'] },
    ],
    [transport, 'receiveLanes', ['b', 'n', () => undefined], { '0 from': [7, ''], '1 name': [7], '2 on': [undefined] }],
    [transport, 'receive', ['c', () => undefined], { '0 channel': [7], '1 on': [undefined] }],
    [transport, 'receiveObject', ['c', () => undefined], { '0 channel': [7], '1 on': [undefined] }],
  ]
  for (const [target, method, good, wrongs] of cases) {
    for (const [key, values] of Object.entries(wrongs)) {
      const [name = '', position] = key.split(' ').toReversed()
      for (const value of values) {
        const given =
          position === undefined
            ? good.with(good.length - 1, Object.assign({}, good.at(-1), { [name]: value }))
            : good.with(Number(position), value)
        const outcome = await call(target, method, ...given).then(() => 'accepted', String)
        expect.soft(outcome, `${method} with ${name} = ${String(value)}`).toMatch(new RegExp(`^(Type|Range)Error: .*${name}`))
      }
    }
  }
  expect(await readdir(root)).toEqual([])
})
