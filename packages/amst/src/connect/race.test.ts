import { Socket } from 'node:net'
import { unlessAborted } from '@dwcp/base'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { amstError } from '../errors.ts'
import { race } from './race.ts'
import type { Route } from './routes.ts'

/** A route that answers after a time or never, and whose connection or handshake may fail. */
interface Plan {
  readonly afterMs?: number
  readonly refused?: Error
  readonly handshake?: Error
}

/** Races a direct address and two homes for 10 s. */
async function run(...plans: [Plan, Plan, Plan]): Promise<{ outcome: unknown; log: string[]; sockets: Socket[] }> {
  const clock = new ManualClock(0)
  const log: string[] = []
  const sockets: Socket[] = []
  const routes = plans.map(
    ({ afterMs, refused }, index): Route => ({
      name: index === 0 ? 'direct' : `home ${index}`,
      isRelayed: index > 0,
      async connect(signal) {
        log.push(`${clock.monotonicMs()} connect ${this.name}`)
        const answered = Promise.withResolvers<void>()
        if (afterMs !== undefined) clock.after(afterMs, answered.resolve)
        // A route that answers ignores the signal, like a connection that is made just when the race ends.
        await (afterMs === undefined ? unlessAborted(signal, answered.promise) : answered.promise)
        if (refused) throw refused
        const socket = new Socket()
        sockets.push(socket)
        return { socket, address: { host: '127.0.0.1', port: 1 } }
      },
    }),
  )
  const outcome = race(routes, {
    clock,
    signal: undefined,
    timeoutMs: 10_000,
    open: async (_connection, _timeoutMs, route) => {
      log.push(`handshake ${route.name}`)
      const { handshake } = plans[routes.indexOf(route)] ?? {}
      if (handshake) throw handshake
      return route.name
    },
  }).catch((error: unknown) => error)
  await clock.advance(10_000)
  expect(clock.timers).toBe(0)
  return { outcome: await outcome, log, sockets }
}

const unreachable = amstError('ERR_AMST_UNREACHABLE', 'nobody listens')

test('no home is asked if the address answers within 250 ms', async () => {
  expect(await run({ afterMs: 249 }, {}, {})).toMatchObject({ outcome: 'direct', log: ['0 connect direct', 'handshake direct'] })
})

test('the first home is asked after 250 ms of silence, and the second a second later', async () => {
  const { log } = await run({}, {}, { afterMs: 10 })
  expect(log).toEqual(['0 connect direct', '250 connect home 1', '1250 connect home 2', 'handshake home 2'])
})

test('a home is asked at once if the address fails', async () => {
  const { log } = await run({ afterMs: 5, refused: unreachable }, { afterMs: 10 }, {})
  expect(log).toEqual(['0 connect direct', '5 connect home 1', 'handshake home 1'])
})

test('only the first connection gets a handshake, and a later one is closed', async () => {
  const { log, sockets } = await run({ afterMs: 300 }, { afterMs: 100 }, {})
  expect(log).toEqual(['0 connect direct', '250 connect home 1', 'handshake direct'])
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true])
})

test('the homes are tried if another node answers at the address, and not if the peer itself refuses', async () => {
  const stranger = amstError('ERR_AMST_IDENTITY', 'another node answered')
  expect((await run({ afterMs: 1, handshake: stranger }, { afterMs: 1 }, {})).outcome).toBe('home 1')
  const refusal = amstError('ERR_AMST_REFUSED', 'not accepted', { details: { peerCode: 'ERR_AMST_REFUSED' } })
  expect((await run({ afterMs: 1, handshake: refusal }, { afterMs: 1 }, {})).outcome).toBe(refusal)
  expect((await run({}, { afterMs: 1, handshake: refusal }, { afterMs: 1 })).outcome).toBe(refusal)
})

test('a home that has failed is asked again while the address is silent, and the error names the reason of each route', async () => {
  const { log, outcome } = await run({}, { afterMs: 0, refused: amstError('ERR_AMST_RELAY', 'it is no relay') }, {})
  expect(log.filter((line) => line.endsWith('home 1')).slice(0, 3)).toEqual([250, 350, 550].map((atMs) => `${atMs} connect home 1`))
  expect(outcome).toMatchObject({
    code: 'ERR_AMST_RELAY',
    message: 'direct did not answer within 10000 ms; it is no relay; home 2 did not answer within 10000 ms',
  })
})
