import { createRequestClient } from '@dwcp/base/moves'
import { createMemoryNetwork } from '@dwcp/compliance'
import { DwcpError, type NodeId, type RequestClient, systemClock } from '@dwcp/interface/internal'
import { ManualClock } from '@dwcp/sim'
import { encode } from '@msgpack/msgpack'
import { afterEach, describe, expect, test } from 'vitest'

const open: RequestClient[] = []
afterEach(() => {
  for (const client of open.splice(0)) client[Symbol.dispose]()
})

function pair(answer: (from: NodeId, question: unknown) => Promise<unknown>): {
  network: ReturnType<typeof createMemoryNetwork>
  client: RequestClient
} {
  const network = createMemoryNetwork()
  const options = { channel: 'q', clock: systemClock, resendMs: 10 }
  const client = createRequestClient({ ...options, transport: network.transport('a'), answer: async () => 'a answers' })
  const answerer = createRequestClient({ ...options, transport: network.transport('b'), answer })
  open.push(client, answerer)
  return { network, client }
}

describe('asking', () => {
  test('brings back what the other side answers', async () => {
    const { client } = pair(async (from, question) => ({ from, question }))
    expect(await client.request('b', { n: 1 }, { timeoutMs: 1000 })).toEqual({ from: 'a', question: { n: 1 } })
  })

  test('brings back why the other side refuses', async () => {
    const { client } = pair(() => Promise.reject(new Error('not today')))
    await expect(client.request('b', 1, { timeoutMs: 1000 })).rejects.toMatchObject({ code: 'ERR_MIGRATION_REFUSED', message: 'not today' })
  })

  test('asks again until a lost question arrives, and the other side answers once', async () => {
    let answered = 0
    const { network, client } = pair(async () => ++answered)
    network.cut('a', 'b')
    const answer = client.request('b', 1, { timeoutMs: 5000 })
    await new Promise((resolve) => setTimeout(resolve, 30))
    network.heal('a', 'b')
    expect(await answer).toBe(1)
    await new Promise((resolve) => setTimeout(resolve, 30))
    expect(answered).toBe(1)
  })

  test('asks again after twice as long each time, up to a second', async () => {
    const network = createMemoryNetwork()
    const clock = new ManualClock(0)
    const askedAtMs: number[] = []
    network.transport('b').receive('q', () => askedAtMs.push(clock.nowMs()))
    const client = createRequestClient({ transport: network.transport('a'), channel: 'q', clock, answer: async () => 1 })
    open.push(client)
    const answer = client.request('b', 1, { timeoutMs: 5_000 }).catch((error: unknown) => error)
    do await new Promise<void>((resolve) => setImmediate(() => setImmediate(resolve)))
    while (clock.next(5_000))
    expect(await answer).toMatchObject({ code: 'ERR_MIGRATION_UNANSWERED' })
    expect(askedAtMs).toEqual([0, 200, 600, 1400, 2400, 3400, 4400])
  })

  test('does not run a slow answer twice, however often it is asked', async () => {
    let asked = 0
    const { client } = pair(async () => {
      asked++
      await new Promise((resolve) => setTimeout(resolve, 60))
      return asked
    })
    expect(await client.request('b', 1, { timeoutMs: 1000 })).toBe(1)
  })

  test('gives up after its time, saying who did not answer', async () => {
    const { client } = pair(() => new Promise(() => undefined))
    await expect(client.request('b', 1, { timeoutMs: 40 })).rejects.toMatchObject({
      code: 'ERR_MIGRATION_UNANSWERED',
      retryable: true,
      details: { peer: 'b' },
    })
  })

  test('ends with its signal, and when this side closes', async () => {
    const { client } = pair(() => new Promise(() => undefined))
    const abort = new AbortController()
    const first = client.request('b', 1, { timeoutMs: 1000, signal: abort.signal })
    abort.abort(new Error('enough'))
    await expect(first).rejects.toThrow('enough')
    await expect(client.request('b', 1, { timeoutMs: 1000, signal: abort.signal })).rejects.toThrow('enough')
    const second = client.request('b', 1, { timeoutMs: 1000 })
    client[Symbol.dispose]()
    await expect(second).rejects.toMatchObject({ code: 'ERR_MIGRATION_CLOSED' })
  })

  test('ignores what is no message, and answers from one who was not asked', async () => {
    const { network, client } = pair(async () => 'right')
    const stranger = network.transport('c')
    const answer = client.request('b', 1, { timeoutMs: 1000 })
    for (const bytes of [
      Uint8Array.of(0xc1),
      encode({ kind: 'answer', id: 7 }),
      encode('x'),
      encode({ kind: 'answer', id: 'x', body: 'wrong', more: 1 }),
    ])
      stranger.send('a', 'q', bytes)
    expect(await answer).toBe('right')
  })

  test('says so when an answer is too long to be sent', async () => {
    const { client } = pair(async () => new Uint8Array(2 << 20))
    await expect(client.request('b', 1, { timeoutMs: 1000 })).rejects.toMatchObject({
      code: 'ERR_MIGRATION_REFUSED',
      message: 'the answer is too long to be sent',
    })
  })

  test('rejects a question that cannot be sent at once, and leaves no timer that throws later', async () => {
    const timers: (() => void)[] = []
    const clock = {
      ...systemClock,
      after: (_delayMs: number, callback: () => void) => (timers.push(callback), { [Symbol.dispose]: () => undefined }),
    }
    const transport = createMemoryNetwork().transport('a')
    const client = createRequestClient({ transport, channel: 'q', clock, answer: async () => 1 })
    open.push(client)
    await expect(client.request('b', new Uint8Array(2 << 20), { timeoutMs: 10 })).rejects.toThrow(RangeError)
    await expect(client.request('a', 1, { timeoutMs: 10 })).rejects.toThrow(RangeError)
    for (const callback of timers) callback()
  })

  test('tells what kind of refusal it was', async () => {
    const { client } = pair(() => Promise.reject(new DwcpError('ERR_MIGRATION_BUSY', 'full', { retryable: true })))
    await expect(client.request('b', 1, { timeoutMs: 1000 })).rejects.toMatchObject({
      retryable: true,
      details: { peerCode: 'ERR_MIGRATION_BUSY' },
    })
  })

  test('answers a bounded number of questions at once, of one peer and of all, and none of them twice', async () => {
    const network = createMemoryNetwork()
    const asked: string[] = []
    const limits = { maxRemembered: 5, maxAnsweringPerPeer: 3 }
    open.push(
      createRequestClient({
        transport: network.transport('b'),
        channel: 'q',
        clock: systemClock,
        answer: (from, question) => {
          asked.push(`${from}${String(question)}`)
          return new Promise(() => undefined)
        },
        ...limits,
      }),
    )
    for (const name of ['x', 'y']) {
      const peer = network.transport(name)
      for (let n = 0; n < 12; n++) peer.send('b', 'q', encode({ kind: 'ask', id: `${n % 6}`, body: n % 6 }))
    }
    await new Promise((resolve) => setTimeout(resolve, 10))
    expect(asked).toEqual(['x0', 'x1', 'x2', 'y0', 'y1'])
  })

  test('asks nothing any more once it is closed', async () => {
    const { client } = pair(async () => 1)
    client[Symbol.dispose]()
    await expect(client.request('b', 1, { timeoutMs: 1000 })).rejects.toMatchObject({ code: 'ERR_MIGRATION_CLOSED' })
  })
})
