import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { type NodeOptions, startNode } from '@dwcp/core'
import { testProgram } from '@dwcp/core/testing'
import { IS_WHOLE, ManualClock } from '@dwcp/sim'
import { describe, expect, onTestFinished, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { collect, open, WAIT } from './harness.ts'
import { buildStreamer, errorOf, optionsOf, seesClose, startOrigin } from './stream-stage.ts'
import type Streamer from './streamer.ts'

const MIB = 2 ** 20
const CUT_OFF = { name: 'TypeError', details: { thrown: { code: 'ERR_PROGRAM_INTERRUPTED' } } }
const [shared, sleeping] = await Promise.all([buildStreamer(false), buildStreamer(true)])

async function start(id: string, options: Partial<NodeOptions> = {}) {
  const node = await startNode({ ...optionsOf(id), ...options })
  onTestFinished(() => node.close())
  return node
}

async function openStage(module: Uint8Array, options: Partial<NodeOptions> = {}) {
  const node = await start('a', options)
  const origin = await startOrigin()
  await node.run(module, { id: 'streamer', durable: true })
  const streamer = node.program<Streamer>('streamer', 'ann')
  /** Lets the class fetch, and gives the response when the class has its head. */
  async function begin(first = ''): Promise<ServerResponse> {
    const opened = streamer.open(origin.url)
    const response = await origin.next()
    response.flushHeaders()
    if (first !== '') response.write(first)
    expect(await opened).toBe(200)
    return response
  }
  return { node, origin, streamer, begin }
}

/** Gives a count once it has stood still for a while. */
async function atRest(count: () => number | Promise<number>): Promise<number> {
  let last = -1
  for (let now = await count(); now !== last; now = await count()) last = await sleep(200, now)
  return last
}

describe.each([
  ['with a shared heap', shared],
  ['whose objects sleep', sleeping],
])('a class %s', (_, module) => {
  test('reads a response while it arrives, and each way to abort it reaches the server', async () => {
    const { origin, streamer, begin } = await openStage(module, { maxOpenEffects: 1 })
    const response = await begin('one')
    expect(await streamer.piece()).toBe('one')
    response.write('two')
    expect(await streamer.piece()).toBe('two')
    response.end()
    expect(await streamer.piece()).toBeUndefined()

    const first = errorOf(streamer.open(origin.url))
    const unanswered = await origin.next()
    // This one waits for the turn of the first, and is never sent.
    const second = errorOf(streamer.open(origin.url))
    await streamer.abort()
    expect(await second).toMatchObject({ name: 'AbortError' })
    await streamer.look()
    unanswered.destroy()
    expect(await first).toMatchObject({ name: 'TypeError' })
    for (const method of ['open', 'piece', 'length'] as const) {
      const begun = method === 'open' ? undefined : await begin()
      const failed = errorOf(streamer[method](origin.url))
      const aborted = begun ?? (await origin.next())
      await streamer.abort()
      await seesClose(aborted)
      expect(await failed).toMatchObject({ name: 'AbortError' })
    }
    const cancelled = await begin('one')
    await streamer.cancel()
    await seesClose(cancelled)
    const broken = await begin('one')
    expect(await streamer.piece()).toBe('one')
    broken.destroy()
    await expect(streamer.piece()).rejects.toMatchObject({ name: 'TypeError', message: expect.stringContaining('has broken off') })
    expect(origin.responses).toHaveLength(7)
  })

  test('repeats a body after a move with its key, unless it has seen a piece or the head is of another body', async () => {
    const { node: a, origin, streamer, begin } = await openStage(module)
    const b = await start('b')
    const first = await begin('of the first')
    const texts = streamer.texts()
    await a.migrate('streamer', b.address)
    const second = await origin.next()
    second.end('of the second')
    expect(await texts).toEqual(['of the second', 'of the second'])
    expect(second.req.headers).toEqual(first.req.headers)
    expect(first.req.headers).toMatchObject({ 'idempotency-key': expect.stringMatching(/^\w{32}$/), 'content-length': '8' })
    await seesClose(first)

    await begin('one')
    expect(await streamer.piece()).toBe('one')
    await b.migrate('streamer', a.address)
    await expect(streamer.piece()).rejects.toMatchObject(CUT_OFF)

    await begin('one')
    await a.migrate('streamer', b.address)
    const refused = errorOf(streamer.length())
    ;(await origin.next()).writeHead(409).end()
    expect(await refused).toMatchObject({ ...CUT_OFF, message: expect.stringContaining('409') })

    const opened = streamer.open(origin.url)
    ;(await origin.next()).writeHead(200, { etag: '"1"' }).write('one')
    await opened
    await b.migrate('streamer', a.address)
    const mixed = errorOf(streamer.length())
    ;(await origin.next()).writeHead(200, { etag: '"2"' }).end('two')
    expect(await mixed).toMatchObject({ ...CUT_OFF, message: expect.stringContaining('another etag') })
    expect(origin.responses).toHaveLength(7)
  })

  test('holds up a server that is faster than it reads, and is held up by a visitor who is slower', async () => {
    const { node, streamer, begin } = await openStage(module)
    const response = await begin()
    let sentBytes = 0
    let isEnough = false
    const send = async (): Promise<void> => {
      for (; !isEnough || sentBytes < 2 * MIB; sentBytes += MIB / 4)
        if (!response.write(Buffer.alloc(MIB / 4))) await once(response, 'drain')
      response.end()
    }
    const sent = send()
    // The buffers of the two sockets take some MiB.
    expect(await atRest(() => sentBytes)).toBeLessThan(32 * MIB)
    isEnough = true
    expect(await streamer.count()).toBe(await sent.then(() => sentBytes))

    await using web = await serveProgram(node, 'streamer', { objects: 'admit' })
    const visit = await open(`${web.url}/objects/ann/pulled?bytes=${512 * MIB}`)
    expect(await atRest(async () => (await streamer.look()).pulledBytes)).toBeLessThan(32 * MIB)
    visit.destroy()
    await expect.poll(async () => (await streamer.look()).cancelled, WAIT).toBe(1)
  })

  test('streams its responses through a gateway and a move, and cuts the connection of one that fails', async () => {
    const { node: a, origin, streamer } = await openStage(module)
    const b = await start('b')
    await using web = await serveProgram(a, 'streamer', { objects: 'admit' })
    const url = `${web.url}/objects/ann`
    const said = await open(`${url}/said`)
    const heard = collect(said)
    await streamer.say('one ')
    await expect.poll(heard, WAIT).toBe('one ')
    await a.migrate('streamer', b.address)
    await Promise.all([streamer.say('two'), streamer.say('end'), once(said, 'end')])
    expect(heard()).toBe('one two')

    const large = await open(`${url}/bytes?bytes=${3 * MIB}`)
    expect([large.headers['content-length'], (await text(large)) === 'a'.repeat(3 * MIB)]).toEqual([String(3 * MIB), true])
    expect(await text(await open(`${web.url}/slow`))).toBe('one two')
    expect((await open(`${url}/pulled?bytes=5`)).headers['content-length']).toBe('5')
    expect((await open(`${url}/broken`)).statusCode).toBe(500)
    const failing = await open(`${url}/said`)
    const before = collect(failing)
    await streamer.say('last words')
    await expect.poll(before, WAIT).toBe('last words')
    await Promise.all([streamer.say('fail'), expect(once(failing, 'end')).rejects.toThrow('aborted')])
    expect((await fetch(`${url}/said`, { method: 'HEAD' })).status).toBe(200)
    await expect.poll(async () => (await streamer.look()).cancelled, WAIT).toBe(1)

    const relayed = open(`${url}/relay?url=${origin.url}`)
    const response = await origin.next()
    response.write('token')
    await expect.poll(collect(await relayed), WAIT).toBe('token')
    ;(await relayed).destroy()
    await seesClose(response)

    const stop = new AbortController()
    const reading = (await streamer.fetch('/said', { signal: stop.signal })).text()
    stop.abort()
    await expect(reading).rejects.toMatchObject({ name: 'AbortError' })
    await expect.poll(async () => (await streamer.look()).cancelled, WAIT).toBe(2)
    const whole = a.programs.fetch({ workload: 'streamer' }, { method: 'GET', url: `${url}/bytes?bytes=${MIB}`, headers: [] })
    await expect(whole).rejects.toThrow('1048576 are allowed')
  })

  test('sends all of a response that deletes its object, whatever happens to the name meanwhile', async () => {
    const program = await testProgram<Streamer>(module)
    const ann = program.object('ann')
    const bytesOf = async (response: Response): Promise<number> => (await response.arrayBuffer()).byteLength
    await ann.fetch('/pulled?bytes=5')
    const first = await ann.fetch(`/bytes?bytes=${2 * MIB}&forgets`)
    expect(await program.objects()).toEqual([])
    expect((await ann.look()).pulledBytes).toBe(0)
    expect(await bytesOf(await ann.fetch('/bytes?bytes=5&forgets'))).toBe(5)
    await ann.fetch('/pulled?bytes=7')
    expect(await bytesOf(first)).toBe(2 * MIB)
    expect([await program.objects(), (await ann.look()).pulledBytes]).toEqual([['ann'], 7])

    const last = await ann.fetch(`/last?bytes=${MIB / 2}`)
    await program.crash()
    expect(await bytesOf(last)).toBe(1.5 * MIB)
    expect(await program.objects()).toEqual([])
  })

  test('has a streamed response counted as one call, which fails if the stream does', async () => {
    const { node, streamer } = await openStage(module)
    const counts = () => {
      const { calls, failures } = node.figures()[0] ?? expect.fail()
      return [calls, failures]
    }
    await (await streamer.fetch(`/bytes?bytes=${3 * MIB}`)).text()
    expect(counts()).toEqual([1, 0])
    const failed = errorOf((await streamer.fetch('/said')).text())
    await streamer.say('one')
    await streamer.say('fail')
    await failed
    expect(counts()).toEqual([4, 1])
  })

  test('is told of each limit of time, and of what a crash has cut off, in a test without a node', async () => {
    const sources: ReadableStreamDefaultController<Uint8Array>[] = []
    let cancelled = 0
    const answer = (): Response =>
      new Response(new ReadableStream({ start: (one) => void sources.push(one), cancel: () => void cancelled++ }))
    const program = await testProgram<Streamer>(module, { fetch: answer })
    const { main } = program
    const pass = async (): Promise<void> => {
      sources.at(-1)?.enqueue(Buffer.from('one'))
      expect(await main.piece()).toBe('one')
    }
    await main.open('http://model.test/').then(pass)
    await program.crash()
    await expect(main.piece()).rejects.toMatchObject(CUT_OFF)
    await main.open('http://model.test/').then(pass)
    await program.advance(59_999).then(pass)
    await program.advance(60_000)
    await expect(main.piece()).rejects.toMatchObject({ name: 'TimeoutError' })
    await main.open('http://model.test/')
    for (let minute = 0; minute < 60; minute++)
      await program
        .advance(30_000)
        .then(pass)
        .then(() => program.advance(29_999))
        .then(pass)
    await program.advance(60)
    await expect(main.piece()).rejects.toThrow('has not ended within 3600000 ms (streamTimeoutMs)')
    expect(cancelled).toBe(3)

    // Nobody reads this one, and its server goes on sending.
    await main.open('http://model.test/')
    for (let count = 0; count < 5 && cancelled === 3; count++) {
      sources.at(-1)?.enqueue(Buffer.from('one'))
      await program.advance(30_000)
    }
    expect(cancelled).toBe(4)

    const unread = await program.fetch('/said')
    await program.advance(79_999)
    expect((await main.look()).cancelled).toBe(0)
    await program.advance(2)
    expect((await main.look()).cancelled).toBe(1)
    await expect(unread.text()).rejects.toMatchObject({ code: 'ERR_PROGRAM_INTERRUPTED' })
    const late = errorOf((await program.fetch('/said')).text())
    for (let step = 1; step < 180; step++) await program.advance(20_000).then(() => main.look())
    await program.advance(19_999)
    expect((await main.look()).cancelled).toBe(1)
    await program.advance(2)
    expect(await late).toMatchObject({ message: expect.stringContaining('has not ended within 3600000 ms') })
    expect((await main.look()).cancelled).toBe(2)
  })

  test('lets a download end before an upgrade, which ends a response that only waits', async () => {
    let source: ReadableStreamDefaultController<Uint8Array> | undefined
    const program = await testProgram<Streamer>(module, {
      fetch: () => new Response(new ReadableStream({ start: (one) => void (source = one) })),
    })
    await program.main.loadLater('http://model.test/')
    const upgraded = program.upgrade(module).then(() => 'upgraded', String)
    // It outlasts the time for which an upgrade waits, and goes on in pieces meanwhile.
    for (let second = 0; second < 11; second++) {
      source?.enqueue(Buffer.alloc(1 << 18, 97))
      await program.advance(1000)
    }
    expect(await upgraded).toMatch(module === shared ? /would cut off/ : /upgraded/)
    source?.close()
    // A shared heap makes way for the refused upgrade for another second, and must then send the head that it has held back.
    const [said] = await Promise.all([program.fetch('/said'), program.advance(1001)])
    expect((await program.main.look()).loadedBytes).toBe(11 << 18)
    const cut = errorOf(said.text())
    await program.upgrade(module)
    await program.advance(21_000)
    expect(await cut).toMatchObject({ code: 'ERR_PROGRAM_INTERRUPTED' })
  })
})

test('a stream that fails resets a connection of HTTP/1.0, where a close would end it well', async () => {
  const { node, streamer } = await openStage(shared)
  await using web = await serveProgram(node, 'streamer', { objects: 'admit' })
  const { host, hostname, port } = new URL(web.url)
  const socket = connect(Number(port), hostname)
  socket.write(`GET /objects/ann/said HTTP/1.0\r\nHost: ${host}\r\n\r\n`)
  await once(socket, 'data')
  await Promise.all([streamer.say('fail'), expect(once(socket, 'end')).rejects.toThrow('ECONNRESET')])
})

test('a response may have as many bytes as the limits say, and no more', async () => {
  const { streamer, begin } = await openStage(shared, { maxStreamBytes: 16 * MIB + 1 })
  const sending = async (lengthBytes: number): Promise<unknown> => (await begin()).end(Buffer.alloc(lengthBytes))
  expect(await sending(16 * MIB).then(() => streamer.length())).toBe(16 * MIB)
  await expect(sending(16 * MIB + 1).then(() => streamer.length())).rejects.toThrow('read it in pieces')
  expect(await sending(16 * MIB + 1).then(() => streamer.count())).toBe(16 * MIB + 1)
  await expect(sending(16 * MIB + 2).then(() => streamer.count())).rejects.toMatchObject({ name: 'RangeError' })
  for (const options of [{ maxStreamBytes: 0 }, { streamTimeoutMs: 0 }]) await expect(start('b', options)).rejects.toThrow(RangeError)
})

test('a small body that is not read frees its turn, and can be read later without a repetition', async () => {
  const { node, origin, streamer, begin } = await openStage(shared, { maxOpenEffects: 1 })
  ;(await begin('one')).end(Buffer.alloc(MIB - 3))
  const other = node.program<Streamer>('streamer', 'bob').open(origin.url)
  ;(await origin.next()).end()
  await other
  expect(await streamer.length()).toBe(MIB)
  expect(origin.responses).toHaveLength(2)
})

test('bodies that are read only when all responses have come give their turns up, and no request is sent twice', async () => {
  const { origin, streamer } = await openStage(shared, { maxOpenEffects: 1 })
  const lengths = streamer.lengths(origin.url, 3)
  ;(await origin.next()).end(Buffer.alloc(2 * MIB))
  const trickling = await origin.next()
  let trickledBytes = 0
  const trickle = setInterval(() => void (trickling.write('a'), trickledBytes++), 100)
  const last = await origin.next().finally(() => clearInterval(trickle))
  trickling.end()
  last.end('one')
  expect(await lengths).toEqual([2 * MIB, trickledBytes, 3])
  expect(origin.responses).toHaveLength(3)
})

test('a body that is being read keeps its turn', async () => {
  const { node, origin, streamer, begin } = await openStage(shared, { maxOpenEffects: 1 })
  const response = await begin('one')
  const length = streamer.length()
  const other = node.program<Streamer>('streamer', 'bob').open(origin.url)
  await sleep(1600)
  expect(origin.responses).toHaveLength(1)
  response.end()
  ;(await origin.next()).end()
  expect(await Promise.all([length, other])).toEqual([3, 200])
})

test('a download that is passed on waits for a reader who takes one piece a minute', async () => {
  const program = await testProgram(shared, { fetch: () => new Response(new Uint8Array(4 * MIB)) })
  let lengthBytes = 0
  for await (const piece of (await program.fetch('/relay?url=http://files.test/')).body ?? []) {
    lengthBytes += piece.length
    await program.advance(59_000)
  }
  expect(lengthBytes).toBe(4 * MIB)
})

test('a gateway goes on reading for a visitor who seems to stand still, until eight pieces wait', async () => {
  const { node, streamer } = await openStage(shared)
  const clock = new ManualClock()
  await using web = await serveProgram(node, 'streamer', { objects: 'admit', clock })
  await open(`${web.url}/objects/ann/pulled?bytes=${512 * MIB}`)
  const pulled = async (): Promise<number> => (await streamer.look()).pulledBytes
  const stalledBytes = await atRest(pulled)
  for (let count = 1; count <= 8; count++) {
    await expect.poll(() => clock.timers, WAIT).toBe(1)
    clock.pass(55_000)
    await expect.poll(pulled, WAIT).toBe(stalledBytes + (count * MIB) / 4)
  }
  await expect.poll(() => clock.timers, WAIT).toBe(1)
  clock.pass(55_000)
  await expect.poll(async () => (await streamer.look()).cancelled, WAIT).toBe(1)
})

test('a download that is passed on keeps its length, and is cut off if its repetition has another', async () => {
  const { node: a, origin } = await openStage(shared)
  const b = await start('b')
  await using web = await serveProgram(a, 'streamer')
  const opened = open(`${web.url}/relay?url=${origin.url}`)
  ;(await origin.next()).writeHead(200, { 'content-length': 10 }).flushHeaders()
  const visit = await opened
  expect(visit.headers['content-length']).toBe('10')
  const failed = errorOf(text(visit))
  await a.migrate('streamer', b.address)
  ;(await origin.next()).end('more than ten bytes')
  expect(await failed).toMatchObject({ code: 'ECONNRESET' })
})

test.skipIf(!IS_WHOLE)("a class's own response may have 1 GiB, and no more", { timeout: 600_000 }, async () => {
  const program = await testProgram(shared)
  let lengthBytes = 0
  const read = async (): Promise<void> => {
    for await (const piece of (await program.fetch(`/pulled?bytes=${1024 * MIB + 1}`)).body ?? []) lengthBytes += piece.length
  }
  await expect(read()).rejects.toThrow('larger than the limit of 1073741824 bytes')
  expect(lengthBytes).toBe(1024 * MIB)
})
