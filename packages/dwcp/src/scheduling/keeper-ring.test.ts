import { seededIntegers } from '@dwcp/base'
import { expect, test } from 'vitest'
import type { FleetMember } from '../fleet/fleet-types.js'
import { siteOf } from '../fleet/node-filter.js'
import { NO_NEEDS } from '../fleet/room.js'
import { chooseKeepers } from './choose-keepers.js'
import { KeeperRing } from './keeper-ring.js'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)

const member = (id: string, zone: number, more: Partial<FleetMember> = {}): FleetMember => ({
  id,
  state: 'alive',
  isSelf: id === 'self',
  gossips: true,
  isDraining: false,
  reputation: 1,
  labels: { zone: String(zone) },
  ...more,
})
const SELF = member('self', 0)

function search(ring: KeeperRing, others: readonly FleetMember[]) {
  const byId = new Map(others.map((one) => [one.id, one]))
  let asked = 0
  const nearest = ring.nearest([...byId.keys()], {
    candidate: (id) => (asked++, byId.get(id)?.isDraining ? undefined : byId.get(id)),
    siteOf: (id) => siteOf(byId.get(id) ?? SELF),
    siteCount: new Set(others.map(siteOf)).size,
  })
  return { asked, keepers: chooseKeepers([SELF, ...nearest], NO_NEEDS, [], [], true) }
}

test(`as members come and go, the ring gives the keepers that a search of all would (seed ${SEED})`, () => {
  const below = seededIntegers(SEED)
  const ring = new KeeperRing('self')
  for (let round = 0; round < 60; round++) {
    const zones = [1, 3, 40][below(3)] ?? 1
    const [drainingPercent = 0, hiddenPercent = 0] = [below(3), below(3)].map((at) => [0, 30, 99][at])
    const others = Array.from({ length: [30, 200, 1200][round % 3] ?? 0 }, (_, at) =>
      member(`n${at}`, below(400) === 0 ? 99 : below(zones), {
        isDraining: below(100) < drainingPercent,
        isHidden: below(100) < hiddenPercent,
      }),
    ).filter(() => below(10) > 0)
    const all = chooseKeepers([SELF, ...others], NO_NEEDS, [], [], true)
    const compared = others.length <= 200 ? all.length : Math.min(15, others.filter((one) => !one.isDraining && !one.isHidden).length)
    const { keepers } = search(ring, others)
    expect(keepers.slice(0, compared)).toEqual(all.slice(0, compared))
    expect(keepers.length).toBeGreaterThanOrEqual(Math.min(200, all.length))
  }
})

test('it examines 200 members of any number, and still finds the only one of another site', () => {
  for (const count of [1000, 10_000]) {
    const others = Array.from({ length: count }, (_, at) => member(`n${at}`, 0))
    expect(search(new KeeperRing('self'), others).asked).toBe(200)
    const { asked, keepers } = search(new KeeperRing('self'), [...others, member('far', 1)])
    expect([keepers[0], asked <= 201]).toEqual(['far', true])
  }
})
