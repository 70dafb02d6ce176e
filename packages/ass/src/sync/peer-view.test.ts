import type { RosterEntry } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { PeerView } from './peer-view.ts'
import { viewSize } from './tuning.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const STATES = ['alive', 'alive', 'suspect', 'gone', undefined] as const

test.each([true, false])(
  `single changes give the view that the whole roster stands for (neighbours: %s, seed ${SEED})`,
  (hasNeighbours) => {
    const random = new SeededRandom(SEED)
    const draws: number[] = []
    const view = new PeerView({ uint32: () => (draws.push(random.uint32()), draws.at(-1) ?? 0) }, () => (hasNeighbours ? [] : undefined))
    const roster = new Map<string, RosterEntry>()
    const lots = new Map<string, number>()
    for (let round = 0; round < 3000; round++) {
      const id = `n${random.uint32() % 15}`
      const state = STATES[random.uint32() % STATES.length]
      const appears = state === 'alive' && roster.get(id)?.state !== 'alive'
      if (state === undefined) roster.delete(id)
      else roster.set(id, { id, state, region: '' })
      draws.length = 0
      expect(state === undefined ? view.update([], [id]) : view.update([{ id, state, region: '' }])).toEqual(appears ? [id] : [])
      lots.set(id, draws[0] ?? lots.get(id) ?? 0)
      const present = [...roster.values()].flatMap((one) => (one.state === 'gone' ? [] : [one.id]))
      expect([view.present.toSorted(), [...view.listed()].sort()]).toEqual([present.toSorted(), [...roster.keys()].sort()])
      if (hasNeighbours) expect(view.peers).toEqual(present.sort((one, other) => (lots.get(one) ?? 0) - (lots.get(other) ?? 0)).slice(0, 2))
      else expect(new Set(view.peers).intersection(new Set(present)).size).toBe(viewSize(present.length))
    }
  },
)
