import type { Grant } from '@dwcp/interface'
import { expect, test } from 'vitest'
import type { FleetMember } from '../fleet/fleet-types.js'
import { NO_NEEDS } from '../fleet/room.js'
import { chooseKeepers } from './choose-keepers.js'

const member = (id: string, more: Partial<FleetMember> = {}): FleetMember => ({
  id,
  state: 'alive',
  isSelf: id === 'a1',
  gossips: true,
  isDraining: false,
  reputation: 1,
  labels: { region: id.slice(0, 1) },
  ...more,
})

test('keepers are taken from the sites with the fewest copies, and hidden nodes last', () => {
  const members = [member('d1', { isHidden: true }), ...['a1', 'a2', 'b1', 'b2', 'c1'].map((id) => member(id))]
  expect(chooseKeepers(members, NO_NEEDS, [])).toEqual(['b1', 'c1', 'a2', 'b2', 'd1'])
  expect(chooseKeepers(members, NO_NEEDS, [], ['a1', 'b2'])).toEqual(['b2', 'c1', 'a2', 'b1', 'd1'])
})

test('in a large group, owners that choose at the same moment choose different keepers, and each fills one before the next', () => {
  const ids = Array.from({ length: 40 }, (_, at) => `n${at}`)
  const choose = (self: string, grants: Grant[] = []): readonly string[] => {
    const members = ids.map((id) => member(id, { isSelf: id === self }))
    return chooseKeepers(members, NO_NEEDS, grants, [], true)
  }
  expect(new Set(ids.map((id) => choose(id)[0])).size).toBe(ids.length)
  const [first = '', second] = choose('n0')
  const grant = { workload: 'w', epoch: 1, owner: 'n0', active: true, keepers: ['n0', first] }
  expect(
    [3, 4].map(
      (count) =>
        choose(
          'n0',
          Array.from({ length: count }, () => grant),
        )[0],
    ),
  ).toEqual([first, second])
})
