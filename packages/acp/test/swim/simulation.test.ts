import { exponential, shareOf, weather } from '@dwcp/sim'
import { describe, expect, it } from 'vitest'
import { type Accusation, NO_BYTES } from '../../src/swim/messages.js'
import { IS_WHOLE, SimulatedFleet } from './simulated-fleet.js'

// Gossip keeps its time bounds only with high probability, so each run draws from the same seeds.
const SEEDS = shareOf(
  'swim seeds',
  Array.from({ length: Number(process.env['DWCP_SWIM_SEEDS'] ?? 20) }, (_, index) => index + 1),
  1,
)
const FAR = { delayMs: exponential(160, 150) }

function formed(...parameters: ConstructorParameters<typeof SimulatedFleet>): SimulatedFleet {
  const fleet = new SimulatedFleet(...parameters)
  expect(fleet.msUntil('alive')).toBeLessThan(60_000)
  fleet.run(12_000)
  return fleet
}

function accuse(fleet: SimulatedFleet, accuser: string, id: string, to: readonly string[], change: Partial<Accusation> = {}): void {
  const { incarnation } = fleet.at(id).swim.claim
  const accusation: Accusation = { kind: 'accusation', id, incarnation, accuser, isWitness: true, signature: NO_BYTES, ...change }
  for (const peer of to) fleet.at(accuser).node.send(peer, { kind: 'rumours', rumours: [accusation] })
}

function neighboursOf(fleet: SimulatedFleet, id: string): string[] {
  fleet.at(id).sentTo.clear()
  fleet.run(12_000)
  return [...fleet.at(id).sentTo]
}

describe.each(SEEDS)('a simulated fleet with seed %i', (seed) => {
  it.each([2, 3, 32])('of %i notices a death within seconds, and takes the member back although it knows nobody', (count) => {
    const fleet = formed(count, { seed })
    fleet.at('n0').node.crash()
    expect(fleet.msUntil('gone', ['n0'])).toBeLessThan(6000)
    fleet.at('n0').node.start()
    expect(fleet.msUntil('alive')).toBeLessThan(60_000)
  })

  it('lists a member that gives notice as gone at once, and later forgets it for good', () => {
    const fleet = formed(16, { seed }, { goneListedMs: 5000 })
    const { swim, flush, node } = fleet.at('n5')
    swim.leave([])
    flush()
    node.crash()
    expect(fleet.msUntil('gone', ['n5'])).toBeLessThan(300)
    fleet.run(10_000)
    expect(fleet.msUntil(undefined, ['n5'])).toBe(0)
  })

  it('of 40 passes on a stream of changes in few messages, and a notice at once', () => {
    const fleet = formed(40, { seed })
    const sentAtMs = new Set<number>()
    fleet.onOutput = (at, output) =>
      void (at === 'n0' && output.kind === 'send' && output.message.kind === 'rumours' && sentAtMs.add(fleet.world.nowMs))
    for (const id of fleet.without('n0').slice(0, 30)) {
      fleet.at(id).swim.update({ region: 'new' })
      fleet.run(100)
    }
    expect(sentAtMs.size).toBeLessThanOrEqual(8)
    const { swim, flush, node } = fleet.at('n35')
    swim.leave([])
    flush()
    node.crash()
    expect(fleet.msUntil('gone', ['n35'])).toBeLessThan(500)
  })

  it('needs few sessions even if all members start together', () => {
    const fleet = formed(32, { seed })
    expect(fleet.ids.reduce((sum, id) => sum + fleet.at(id).sentTo.size, 0) / 32).toBeLessThan(10)
  })

  it('believes a member that restarts with its clock set back, and reports no namesake', () => {
    const fleet = formed(8, { seed })
    fleet.onOutput = (_, { kind }) => void (kind === 'same-name' && expect.unreachable())
    fleet.incarnation = () => 1
    fleet.at('n3').node.crash(1)
    fleet.run(2000)
    for (const id of fleet.without('n3')) expect(fleet.at(id).view.get('n3')?.claim).toEqual(fleet.at('n3').swim.claim)
  })

  it('suspects nobody because of one cut link, or of round trips of 300 ms', () => {
    const fleet = formed(6, { seed, network: FAR })
    const suspects = fleet.sightings('suspect')
    fleet.world.network.cut('n1', 'n2')
    fleet.run(60_000)
    expect(suspects).toEqual([])
  })

  it('of 48 suspects nobody because of one cut link', () => {
    const fleet = formed(48, { seed })
    const suspects = fleet.sightings('suspect')
    fleet.world.network.cut('n1', fleet.at('n1').swim.neighbours[0] as string)
    fleet.run(30_000)
    expect(suspects).toEqual([])
  })

  it('of 48 needs few new sessions when a third of its members stall again and again', () => {
    const fleet = formed(48, { seed })
    const pairs = () => new Set(fleet.ids.flatMap((id) => [...fleet.at(id).sentTo].map((peer) => [id, peer].sort().join()))).size
    for (const id of fleet.ids) fleet.at(id).sentTo.clear()
    fleet.run(12_000)
    const atRest = pairs()
    const deaths = fleet.sightings('gone')
    for (let stall = 0; stall < 8; stall += 1) {
      for (const id of fleet.ids.slice(32)) fleet.at(id).node.pause()
      fleet.run(1500)
      for (const id of fleet.ids.slice(32)) fleet.at(id).node.resume()
      fleet.run(1800)
    }
    expect(pairs()).toBeLessThan(1.5 * atRest)
    expect(deaths).toEqual([])
  })

  it('takes nobody for dead on far links that lose a tenth', () => {
    const fleet = formed(16, { seed, network: { ...FAR, lossRatio: 0.1 } })
    const deaths = fleet.sightings('gone')
    fleet.run(60_000)
    expect(deaths).toEqual([])
  })

  it('is not misled by a member that stalls with probes under way', () => {
    const fleet = formed(8, { seed, network: FAR })
    const suspects = fleet.sightings('suspect', (_, id) => id !== 'n1')
    for (let stall = 0; stall < 10; stall += 1) {
      fleet.at('n1').node.pause()
      fleet.run(4000)
      fleet.at('n1').node.resume()
      fleet.run(900)
    }
    expect(suspects).toEqual([])
    expect(fleet.msUntil('alive')).toBeLessThan(30_000)
  })

  it.each([
    [1, 3_600_000],
    [8, 3_600_000],
    [8, 1000],
  ])('mends a partition of %i members, listed for %i ms, and neither side doubts its own', (count, goneListedMs) => {
    const fleet = formed(16, { seed }, { goneListedMs })
    const few = fleet.ids.slice(0, count)
    const rest = fleet.ids.slice(count)
    const suspects = fleet.sightings('suspect', (at, id) => few.includes(at) === few.includes(id))
    fleet.world.network.partition([few, rest])
    const state = goneListedMs === 1000 ? undefined : 'gone'
    expect(fleet.msUntil(state, few, rest) + fleet.msUntil(state, rest, few)).toBeLessThan(90_000)
    fleet.world.network.heal()
    expect(fleet.msUntil('alive')).toBeLessThan(20_000)
    expect(suspects).toEqual([])
  })

  it('agrees again after crashes, pauses, partitions and jumping clocks', () => {
    const fleet = new SimulatedFleet(10, { seed, ...weather(seed) })
    fleet.run(40_000)
    fleet.world.calm()
    fleet.run(60_000)
    for (const id of fleet.without('n1')) expect(fleet.at('n1').view.get(id)).toEqual({ state: 'alive', claim: fleet.at(id).swim.claim })
    expect(fleet.msUntil('alive')).toBe(0)
  })

  it('keeps a member that liars accuse without end, and soon stops believing them', () => {
    const fleet = formed(12, { seed })
    const slander = (): void => {
      for (let round = 0; round < 40; round += 1) {
        for (const liar of ['n1', 'n2', 'n3']) accuse(fleet, liar, 'n9', ['n4', 'n5'])
        fleet.run(250)
      }
    }
    const deaths = fleet.sightings('gone')
    slander()
    expect(deaths).toEqual([])
    const suspects = fleet.sightings('suspect', (at) => at === 'n4')
    slander()
    expect(suspects).toEqual([])
    expect(fleet.msUntil('alive', ['n9'], ['n4', 'n5'])).toBe(0)
  })

  it('ignores accusations with a huge incarnation, and those of strangers', () => {
    const fleet = formed(4, { seed })
    const { claim } = fleet.at('n2').swim
    accuse(fleet, 'n1', 'n2', fleet.without('n1'), { incarnation: Number.MAX_SAFE_INTEGER })
    accuse(fleet, 'n1', 'n2', ['n3'], { accuser: 'stranger' })
    fleet.run(15_000)
    expect(fleet.at('n3').view.get('n2')).toEqual({ state: 'alive', claim })
  })

  it.each([24, 48])('of %i has six neighbours for a member, and keeps one whose neighbours all hide an accusation from it', (count) => {
    const fleet = formed(count, { seed })
    const liars = neighboursOf(fleet, 'n9')
    expect(liars.length).toBeLessThanOrEqual(6)
    for (const liar of liars) fleet.silent.add(liar)
    const deaths = fleet.sightings('gone', (at, id) => id === 'n9' && !liars.includes(at))
    accuse(fleet, liars[0] as string, 'n9', fleet.without('n9', ...liars))
    fleet.run(15_000)
    expect(deaths).toEqual([])
  })

  it('notices a death although a liar answers for the dead', () => {
    const fleet = formed(4, { seed })
    fleet.onOutput = (at, output) => {
      if (output.kind === 'send' && output.to === 'n1' && output.message.kind === 'ping-request')
        fleet.at('n1').node.send(at, { kind: 'relayed-ack', sequence: output.message.sequence })
    }
    fleet.silent.add('n1')
    fleet.at('n3').node.crash()
    expect(fleet.msUntil('gone', ['n3'], ['n0', 'n2'])).toBeLessThan(60_000)
  })

  it('lists no more members than its limit, and gives the place of a gone one to the next', () => {
    const fleet = new SimulatedFleet(2, { seed }, { membersMax: 2 })
    fleet.run(1000)
    const { node, swim } = fleet.at('n1')
    const rumours = ['left', 'second', 'third'].map((id) => ({ ...swim.claim, id, hasLeft: id === 'left' }))
    node.send('n0', { kind: 'rumours', rumours })
    fleet.run(100)
    expect([...fleet.at('n0').view.keys()]).toEqual(['n1', 'second'])
  })
})

it.runIf(IS_WHOLE)('notices a death as soon after many false accusations as at rest', () => {
  const fleet = formed(128)
  for (let count = 4; count < 16; count++) accuse(fleet, `n${count}`, `n${count + 12}`, fleet.without(`n${count}`))
  fleet.run(2000)
  fleet.at('n30').node.pause()
  const accusers = ['n1', 'n2', 'n3']
  // These accusations bypass their authors' cores, and nobody sends a rumour back, so each author is told of its own by the next one.
  for (const [at, accuser] of accusers.entries()) {
    accuse(fleet, accuser, 'n30', fleet.without('n30', accuser))
    accuse(fleet, accusers[(at + 1) % 3] as string, 'n30', [accuser], { accuser })
  }
  expect(fleet.msUntil('gone', ['n30'])).toBeLessThan(4000)
})

const LARGE = IS_WHOLE ? 1000 : 60

it(`brings ${LARGE} members through loss, restarts, liars and a partition`, { timeout: 1_200_000 }, () => {
  const fleet = formed(LARGE, { network: { delayMs: exponential(30, 10), lossRatio: 0.05 } })
  const crashed = fleet.ids.slice(1, 6)
  const cutOff = fleet.ids.slice(-LARGE / 10)
  const liars = fleet.ids.slice(6, 9)
  const rest = fleet.without(...crashed, ...cutOff)
  const deaths = fleet.sightings('gone', (at, id) => rest.includes(id) && rest.includes(at))
  for (const id of crashed) fleet.at(id).node.crash()
  for (const liar of liars) accuse(fleet, liar, 'n20', ['n21'])
  fleet.world.network.partition([cutOff, rest])
  expect(fleet.msUntil('gone', [...crashed, ...cutOff], rest)).toBeLessThan(60_000)
  expect(deaths).toEqual([])
  fleet.world.network.heal()
  for (const id of crashed) fleet.at(id).node.start()
  expect(fleet.msUntil('alive')).toBeLessThan(120_000)
})
