import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { isRecord } from '@dwcp/base'
import { decodeFeedEvents, decodeResult, encodeCall, encodeFeedRead } from '@dwcp/program/wire'
import { formatCount } from '../units.js'
import type { Ask, WorkloadTester } from './workload-tester.js'

const MEMBERS = 100
/** The timer ticks every 50 ms. On a busy host it may be late, so the tester looks for up to 5 s. */
const LOOK_MS = 10
const MAX_LOOKS = 500

const nameOf = (line: number): string => `member-${line % MEMBERS}`

/** Speaks in the room of samples/room.ts, and keeps its own account of what the room's map and feed must hold. */
export function createRoomTester(): WorkloadTester {
  const members = new Map<string, number>()
  let lines = 0
  const look = async (ask: Ask): Promise<Readonly<Record<string, unknown>>> => {
    const seen = decodeResult(await ask(encodeCall({ method: 'look', args: [] })))
    return isRecord(seen) ? seen : {}
  }
  return {
    prepare: async () => undefined,
    next: () => encodeCall({ method: 'say', args: [nameOf(lines), `line ${lines}`] }),
    judge(reply) {
      const name = nameOf(lines++)
      const expected = (members.get(name) ?? 0) + 1
      members.set(name, expected)
      const count = decodeResult(reply)
      return count === expected ? 'right' : typeof count === 'number' ? 'repeated' : 'wrong'
    },
    async verify(ask) {
      const first = await look(ask)
      const { from, events } = decodeFeedEvents(await ask(encodeFeedRead({ feed: 'said', from: 'oldest' })))
      let isTicking = false
      for (let looks = 0; looks < MAX_LOOKS && !isTicking; looks++) {
        await delay(LOOK_MS)
        isTicking = Number((await look(ask))['ticks']) > Number(first['ticks'])
      }
      const isMapRight = isDeepStrictEqual(first['members'], members)
      const isFeedRight = from + events.length === lines && events.every((event, at) => event === `${nameOf(from + at)}: line ${from + at}`)
      return {
        verified: isMapRight && isFeedRight && isTicking,
        text: `${formatCount(lines)} calls; its Map is ${isMapRight ? 'right' : 'wrong'}, its feed is ${isFeedRight ? 'complete' : 'wrong'}, and its timer ${isTicking ? 'goes on' : 'has stopped'}`,
      }
    },
  }
}
