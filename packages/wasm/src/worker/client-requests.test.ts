import { isDwcpError, KEY_LANE } from '@dwcp/interface/internal'
import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ClientRequests, type MailboxLimits, type MailboxState } from './client-requests.js'
import { GENERATION_CLIENTS } from './forgotten-clients.js'
import { decodeHostState, encodeHostState } from './host-state.js'
import { laneName } from './lanes.js'

const LIMITS: MailboxLimits = { maxClients: 3, maxRequestBytes: 8, maxReplyBytes: 8, maxMailboxBytes: 20 }
const bytes = (...values: readonly number[]): Uint8Array => Uint8Array.from(values)
const ask = (client: string, sequence: number, ...payload: readonly number[]) => ({ client, sequence, payload: bytes(...payload) })

function codeOf(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    if (isDwcpError(error)) return error.code
    throw error
  }
  return 'accepted'
}

/** Receives everything and answers with the request's own bytes, as an echo would. */
function serve(clientRequests: ClientRequests): number {
  clientRequests.admit()
  let served = 0
  for (let next = clientRequests.receive(); next !== undefined; next = clientRequests.receive()) {
    clientRequests.reply(next.payload)
    served++
  }
  return served
}

test('a request asked again while it waits is done once, and afterwards its answer is given at once', () => {
  const clientRequests = new ClientRequests(LIMITS)
  expect(clientRequests.accept(ask('a', 1, 5))).toBeUndefined()
  expect(clientRequests.accept(ask('a', 1, 5))).toBeUndefined()
  expect(serve(clientRequests)).toBe(1)
  expect(clientRequests.accept(ask('a', 1, 5))).toEqual(bytes(5))
  expect(serve(clientRequests)).toBe(0)
})

test('an older sequence is stale, a newer one waits for the answer of the one before', () => {
  const clientRequests = new ClientRequests(LIMITS)
  clientRequests.accept(ask('a', 5))
  expect(codeOf(() => clientRequests.accept(ask('a', 4)))).toBe('ERR_WORKLOAD_STALE_REQUEST')
  expect(codeOf(() => clientRequests.accept(ask('a', 6)))).toBe('ERR_WORKLOAD_BUSY')
  serve(clientRequests)
  expect(codeOf(() => clientRequests.accept(ask('a', 4)))).toBe('ERR_WORKLOAD_STALE_REQUEST')
  expect(codeOf(() => clientRequests.accept(ask('a', 6)))).toBe('accepted')
})

test('the bounds on clients and bytes hold at the bound and one past it', () => {
  const clientRequests = new ClientRequests(LIMITS)
  expect(codeOf(() => clientRequests.accept(ask('a', 1, 1, 2, 3, 4, 5, 6, 7, 8)))).toBe('accepted')
  expect(codeOf(() => clientRequests.accept(ask('b', 1, 1, 2, 3, 4, 5, 6, 7, 8, 9)))).toBe('ERR_WORKLOAD_LIMIT')
  expect(codeOf(() => clientRequests.accept(ask('b', 1)))).toBe('accepted')
  expect(codeOf(() => clientRequests.accept(ask('c', 1)))).toBe('accepted')
  expect(codeOf(() => clientRequests.accept(ask('d', 1)))).toBe('ERR_WORKLOAD_BUSY')
  serve(clientRequests)
  expect(codeOf(() => clientRequests.accept(ask('d', 1)))).toBe('accepted')
  serve(clientRequests)
  expect(clientRequests.known(ask('a', 1))).toBeUndefined()
  expect(clientRequests.known(ask('b', 1))).toEqual(bytes())
})

test('waiting requests and kept answers have a bound in bytes', () => {
  const clientRequests = new ClientRequests({ ...LIMITS, maxClients: 9 })
  const long = [1, 2, 3, 4, 5, 6, 7, 8]
  clientRequests.accept(ask('a', 1, ...long))
  clientRequests.accept(ask('b', 1, ...long))
  expect(codeOf(() => clientRequests.accept(ask('c', 1, 1, 2, 3, 4, 5)))).toBe('ERR_WORKLOAD_BUSY')
  expect(codeOf(() => clientRequests.accept(ask('c', 1, 1, 2, 3, 4)))).toBe('accepted')
  serve(clientRequests)
  expect(['a', 'b', 'c'].map((client) => clientRequests.known(ask(client, 1)) !== undefined)).toEqual([true, true, true])
  const moved = new ClientRequests(clientRequests.limits, clientRequests.state())
  moved.accept(ask('d', 1, 1))
  serve(moved)
  expect(['a', 'b', 'c', 'd'].map((client) => moved.known(ask(client, 1)) !== undefined)).toEqual([false, true, true, true])
})

test('a request that the program skips is answered with nothing', () => {
  const clientRequests = new ClientRequests(LIMITS)
  clientRequests.accept(ask('a', 1, 1))
  clientRequests.accept(ask('b', 1, 2))
  clientRequests.admit()
  clientRequests.receive()
  expect(clientRequests.receive()?.abandoned).toEqual({ client: 'a', sequence: 1, payload: bytes() })
  expect(clientRequests.reply(bytes(9))).toEqual({ client: 'b', sequence: 1, payload: bytes(9) })
  expect(clientRequests.reply(bytes(9))).toBeUndefined()
})

test('wherever it moves in between, each request is done exactly once', async () => {
  const action = fc.oneof(
    fc.record({ kind: fc.constant('ask' as const), client: fc.constantFrom('a', 'b', 'c'), step: fc.constantFrom(0, 1) }),
    fc.record({ kind: fc.constantFrom('admit' as const, 'receive' as const, 'reply' as const, 'move' as const) }),
  )
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 80 }), (actions) => {
      let clientRequests = new ClientRequests(LIMITS)
      const next = new Map<string, number>()
      const done: string[] = []
      const asked = new Set<string>()
      for (const item of actions) {
        if (item.kind === 'ask') {
          const sequence = (next.get(item.client) ?? 0) + item.step
          const code = codeOf(() => clientRequests.accept(ask(item.client, sequence, sequence)))
          if (code !== 'accepted') continue
          next.set(item.client, sequence)
          asked.add(`${item.client}${sequence}`)
        } else if (item.kind === 'admit') clientRequests.admit()
        else if (item.kind === 'receive') clientRequests.receive()
        else if (item.kind === 'reply') {
          const answer = clientRequests.reply(bytes(0))
          if (answer !== undefined) done.push(`${answer.client}${answer.sequence}`)
        } else clientRequests = new ClientRequests(LIMITS, clientRequests.state())
      }
      expect(new Set(done).size).toBe(done.length)
      expect(done.every((name) => asked.has(name))).toBe(true)
    }),
  )
})

const onLane = (client: string, sequence: number, after?: number) => ({
  ...ask(laneName(client, sequence), sequence),
  ...(after !== undefined && { after }),
})

test('the lanes of a client begin in the order of their sequences, also after a move', () => {
  const first = new ClientRequests(LIMITS)
  expect(codeOf(() => first.accept(onLane('a', 2, 1)))).toBe('ERR_WORKLOAD_BUSY')
  first.accept(onLane('a', 1))
  const moved = new ClientRequests(LIMITS, first.state())
  expect(codeOf(() => moved.accept(onLane('b', 2, 1)))).toBe('ERR_WORKLOAD_BUSY')
  expect(codeOf(() => moved.accept(onLane('a', 3, 1)))).toBe('accepted')
  expect(codeOf(() => moved.accept(onLane('a', 2, 1)))).toBe('ERR_WORKLOAD_STALE_REQUEST')
  expect(moved.admit().map(({ sequence }) => sequence)).toEqual([1, 3])
})

test('lanes do not push other clients out, and a request whose answer was forgotten is not done again', () => {
  const first = new ClientRequests(LIMITS)
  first.accept(ask('b', 1))
  const answerLanes = (clientRequests: ClientRequests, from: number, to: number): void => {
    for (let sequence = from; sequence <= to; sequence++) {
      clientRequests.accept(onLane('a', sequence))
      serve(clientRequests)
    }
  }
  answerLanes(first, 1, 23)
  expect(first.state().answers).toHaveLength(LIMITS.maxClients)
  const moved = new ClientRequests(LIMITS, first.state())
  expect(moved.known(ask('b', 1))).toEqual(bytes())
  answerLanes(moved, 24, 25)
  expect(codeOf(() => moved.accept(onLane('a', 1)))).toBe('ERR_WORKLOAD_STALE_REQUEST')
  expect(moved.accept(onLane('a', 2))).toEqual(bytes())
})

/** Sends the requests and answers through the host state, as a move does. */
function carried(clientRequests: ClientRequests): MailboxState {
  const times = { nowMs: 0, leadMs: 0, sinceMs: 0, wakeMs: undefined, slices: 0, budget: 1, inputDigest: new Uint8Array(16) }
  const rest = { begun: true, finished: false, more: false, memoryPages: 1, globals: [], seed: 1, random: [1, 2, 3, 4] } as const
  return decodeHostState(encodeHostState({ ...times, ...rest, mailbox: clientRequests.state() }), LIMITS).mailbox
}

test('the answers beyond maxClients travel in a last field of the host state, which former versions do not read', () => {
  const clientRequests = new ClientRequests(LIMITS)
  for (let sequence = 1; sequence <= 5; sequence++) {
    clientRequests.accept(onLane('a', sequence))
    serve(clientRequests)
  }
  const mailbox = carried(clientRequests)
  expect([mailbox.olderAnswers, mailbox.answers].map((list) => list?.map(({ sequence }) => sequence).join())).toEqual(['1,2', '3,4,5'])
})

function holdNext(requests: ClientRequests, request: ReturnType<typeof ask>): number {
  requests.accept(request)
  requests.admit()
  requests.receive()
  return requests.hold()
}

test('a held request is not shown again, is answered once by its ticket, and keeps no other out', () => {
  const first = new ClientRequests(LIMITS)
  const tickets = ['a', 'b', 'c'].map((client) => holdNext(first, ask(client, 1, 1, 2, 3, 4, 5, 6, 7, 8)))
  expect([...tickets, first.hold()]).toEqual([0, 1, 2, -1])
  const requests = new ClientRequests(LIMITS, first.state())
  expect([requests.accept(ask('b', 1)), requests.hasArrivals, requests.withdraw()]).toEqual([undefined, false, []])
  expect(holdNext(requests, ask('d', 1, 1, 2, 3, 4, 5, 6, 7, 8))).toBe(3)
  expect([requests.answer(1, bytes(9)), requests.answer(1, bytes(8))]).toEqual([ask('b', 1, 9), undefined])
  expect(requests.accept(ask('b', 1))).toEqual(bytes(9))
  requests.dropHeld()
  expect([requests.accept(ask('d', 1)), requests.waiting, requests.state().held]).toEqual([bytes(), 0, undefined])
})

test('past four held requests for each client a request stays open, unless it is of the node', () => {
  const requests = new ClientRequests(LIMITS)
  const tickets = Array.from({ length: 13 }, (_, client) => holdNext(requests, ask(`${client}`, 1)))
  expect(tickets.slice(-2)).toEqual([11, -1])
  expect(requests.reply(bytes())?.client).toBe('12')
  expect(holdNext(requests, ask('runner', 1, 0x21))).toBe(12)
})

test('a key is refused long after its answer is forgotten, and a new one while the others are too recent to forget', () => {
  vi.useFakeTimers({ toFake: ['Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const keyed = (key: string) => ask(laneName(key, KEY_LANE), 1)
  // Most batches are given, since filling them would take seconds.
  const usedKeys = Array.from({ length: 254 }, () => [Date.now(), new Uint8Array(8192)] as const)
  const first = new ClientRequests(LIMITS, { arrivals: [], queue: [], open: undefined, answers: [], usedKeys })
  const use = (requests: ClientRequests, from: number, to: number): void => {
    for (let key = from; key < to; key++) {
      requests.acceptRecorded(keyed(`k${key}`))
      serve(requests)
    }
  }
  use(first, 0, 1024)
  expect([codeOf(() => first.accept(keyed('k0'))), codeOf(() => first.accept(keyed('last')))]).toEqual([
    'ERR_WORKLOAD_STALE_REQUEST',
    'accepted',
  ])
  serve(first)
  const moved = new ClientRequests(LIMITS, first.state())
  expect([keyed('k0'), keyed('new'), ask('other', 1)].map((one) => codeOf(() => moved.accept(one)))).toEqual([
    'ERR_WORKLOAD_STALE_REQUEST',
    'ERR_WORKLOAD_LIMIT',
    'accepted',
  ])
  vi.setSystemTime(Date.now() + 300_000)
  use(moved, 1024, 4096)
  expect([codeOf(() => moved.accept(keyed('k0'))), codeOf(() => moved.accept(keyed('new')))]).toEqual([
    'ERR_WORKLOAD_STALE_REQUEST',
    'accepted',
  ])
  expect(moved.state().usedKeys).toHaveLength(256)
})

function answerOthers(requests: ClientRequests, from: number, to: number): void {
  for (let other = from; other < to; other++) {
    requests.accept(onLane(`other ${other}`, 1))
    serve(requests)
  }
}

test('a request is not done again when all answers of its client are forgotten, also after a move', () => {
  const first = new ClientRequests(LIMITS)
  holdNext(first, onLane('waits', 1))
  for (const request of [onLane('waits', 2), onLane('a', 7), ask('b', 7)]) first.accept(request)
  serve(first)
  answerOthers(first, 0, LIMITS.maxClients)
  for (const requests of [new ClientRequests(LIMITS, carried(first)), first]) {
    for (const request of [onLane('waits', 2), onLane('a', 7), ask('b', 7)])
      expect(codeOf(() => requests.accept(request))).toBe('ERR_WORKLOAD_STALE_REQUEST')
    for (const request of [onLane('a', 8), ask('b', 8), onLane('new', 1)])
      expect(codeOf(() => requests.accept({ ...request, isRepeated: true }))).toBe('accepted')
  }
})

test('a crowd of clients keeps no new one out, and a repetition that it may have left without a trace is refused', () => {
  vi.useFakeTimers({ toFake: ['Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const first = new ClientRequests(LIMITS)
  const again = (client: string) => ({ ...onLane(client, 1), isRepeated: true })
  answerOthers(first, 0, 2 * GENERATION_CLIENTS + LIMITS.maxClients)
  const moved = new ClientRequests(LIMITS, carried(first))
  expect(
    [again('other 0'), onLane(`other ${GENERATION_CLIENTS}`, 1), onLane('new', 1)].map((one) => codeOf(() => moved.accept(one))),
  ).toEqual(['ERR_WORKLOAD_STALE_REQUEST', 'ERR_WORKLOAD_STALE_REQUEST', 'accepted'])
  vi.setSystemTime(Date.now() + 60_000)
  expect(codeOf(() => moved.accept(again('later')))).toBe('accepted')
})
