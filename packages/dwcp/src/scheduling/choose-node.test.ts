import { seededIntegers } from '@dwcp/base'
import { expect, test } from 'vitest'
import type { FleetMember } from '../fleet/fleet-types.js'
import { NO_NEEDS } from '../fleet/room.js'
import { chooseNode } from './choose-node.js'
import { WorkloadPlacer } from './workload-placer.js'

const capacity = { cpuMilli: 4000, memoryBytes: 2 ** 30 }
const member = (id: string, freeMilli: number, labels = {}): FleetMember => ({
  id,
  state: 'alive',
  isSelf: false,
  gossips: true,
  isDraining: false,
  reputation: 1,
  labels,
  capacity,
  free: { ...capacity, cpuMilli: freeMilli },
})

test('auto takes a keeper, then a node without siblings, then the emptiest, and never a spot machine', () => {
  const members = [
    member('a', 1000),
    member('b', 3000),
    member('c', 2000),
    member('r', 4000, { 'dwcp.pool': 'p' }),
    member('s', 4000, { 'dwcp.spot': '' }),
  ]
  const choose = (request: object, isV3 = true): ReturnType<typeof chooseNode> =>
    chooseNode({ isV3, placesOf: () => [['w', 'b']] }, { workload: 'w~1', needs: NO_NEEDS, ...request }, members, () => undefined)
  expect(choose({})).toMatchObject({ node: 'b', refused: { s: 'it is a spot machine' } })
  expect(choose({ service: 'w' }).node).toBe('c')
  expect(choose({ service: 'w', keepers: ['a'] }).reason).toMatch(/^a keeps a copy/)
  expect(choose({ service: 'w' }, false).node).toBe('a')
})

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const NEEDS = { ...NO_NEEDS, demand: { cpuMilli: 1000, memoryBytes: 1 } }
const nameOf = (at: number): string => `n${String(at).padStart(5, '0')}`

test(`a small fleet gets the best of all nodes, and a large one a node whenever one fits (seed ${SEED})`, () => {
  const below = seededIntegers(SEED)
  for (let round = 0; round < 150; round++) {
    const count = [2 + below(199), 200, 201 + below(1000)][round % 3] ?? 0
    const [fitsPerMille = 0, rentedPerMille = 0] = [below(3), below(3)].map((at) => [2, 500, 998][at])
    const members = Array.from({ length: count }, (_, at) =>
      member(
        nameOf(at),
        below(1000) < fitsPerMille ? 1000 * (1 + below(3)) : 999,
        below(1000) < rentedPerMille ? { 'dwcp.pool': 'p' } : {},
      ),
    )
    const options = { isV3: below(4) > 0, placesOf: () => [] }
    const request = { workload: `w${round}`, from: nameOf(below(count)), keepers: below(2) === 0 ? [] : [nameOf(below(count))] }
    const fitting = members.filter(({ free }) => (free?.cpuMilli ?? 0) >= 1000)
    const best = new WorkloadPlacer(fitting as never, options).choose({ ...request, load: NEEDS.demand }, () => true)?.node
    const choose = (): string => chooseNode(options, { ...request, needs: NEEDS }, members, () => undefined).node
    const labelsOf = (node: string) => fitting.find(({ id }) => id === node)?.labels
    if (best === undefined) expect(choose).toThrow(expect.objectContaining({ code: 'ERR_CORE_NO_ROOM' }))
    else if (fitting.length <= 200 || !options.isV3 || (request.keepers.includes(best) && !labelsOf(best)?.['dwcp.pool']))
      expect(choose()).toBe(best)
    else expect(labelsOf(choose())).toEqual(labelsOf(best))
  }
})

test('it examines 200 nodes of any number, and other ones for another workload', () => {
  for (const count of [1000, 10_000]) {
    const members = Array.from({ length: count }, (_, at) => member(nameOf(at), 4000))
    const [one, other] = ['w1', 'w2'].map((workload) => {
      const examined = new Set<string>()
      chooseNode({ placesOf: () => [] }, { workload, needs: NEEDS }, members, (id) => void examined.add(id))
      return examined
    })
    expect([one?.size, other?.size]).toEqual([200, 200])
    expect(one).not.toEqual(other)
  }
})
