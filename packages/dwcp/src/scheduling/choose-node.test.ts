import { expect, test } from 'vitest'
import type { FleetMember } from '../fleet/fleet-types.js'
import { NO_NEEDS } from '../fleet/room.js'
import { chooseNode } from './choose-node.js'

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
