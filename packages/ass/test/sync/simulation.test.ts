import { SeededRandom } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import type { Parcel } from '../../src/sync/messages.js'
import { MessageCodec } from '../../src/sync/messages.js'
import { PeerView } from '../../src/sync/peer-view.js'
import { shortIdOf } from '../../src/sync/record-index.js'
import { liarOf, writeOf } from '../replica/replicas.js'
import { mutate } from './mutate.js'
import { codec, endorse, type Member, newReplica, SEED, SimFleet, SPACE } from './sim-fleet.js'
import { endorsementOf } from './sim-host.js'

const IS_WHOLE = process.env['DWCP_WHOLE'] === '1'

describe('a simulated fleet', () => {
  const lives = IS_WHOLE ? [1000, ...Array.from({ length: 40 }, (_, at) => 6 + at)] : [12]
  test.each(lives)(
    'of %i converges after loss, partitions, restarts and lies, and keeps what was confirmed',
    { timeout: 600_000 },
    (size) => {
      const faults = { crash: { everyMs: 2000, lastsMs: 2000 }, partition: { everyMs: 6000, lastsMs: 4000 } }
      const fleet = new SimFleet(size, { seed: SEED + size, faults, network: { lossRatio: 0.2, duplicateRatio: 0.05, lateRatio: 0.1 } })
      const { random } = fleet.world
      const liars = fleet.members.slice(0, size / 6)
      const honest = fleet.members.slice(liars.length)
      for (const liar of liars) liar.tamper = (bytes) => (random.chance(0.5) ? mutate(bytes, random) : bytes)
      const confirmed: string[] = []
      for (let step = 0; step < 24; step++) {
        if (step === 23) fleet.world.calm()
        const writer = random.pick(honest.slice(0, 8)) as Member
        if (writer.machine.isRunning) {
          writer.replica.set(SPACE, 'shared', step)
          writer.write(`k${step}`, step, () => writer.core.confirm(2, () => confirmed.push(`k${step}`)))
          if (random.chance(0.2)) writer.publish(() => writer.replica.compact())
        }
        fleet.run(1000)
      }
      expect(fleet.converges(honest) && fleet.reaches(() => confirmed.includes('k23'))).toBe(true)
      for (const member of honest) {
        expect(confirmed.filter((key) => member.get(key) === undefined)).toEqual([])
        expect([member.get('shared'), member.replica.excluded().size]).toEqual([23, 0])
        expect(honest.filter(({ id }) => member.suspects.has(id)).map(({ id }) => id)).toEqual([])
      }
    },
  )

  test('spreads a write by gossip alone', () => {
    const fleet = new SimFleet(12, {}, { antiEntropyMs: 1e9 })
    fleet.members[0].write('k', 1)
    expect(fleet.converges(fleet.members, 3000)).toBe(true)
  })

  test('with neighbours, talks to few other members while it writes, and to none at rest', () => {
    const fleet = new SimFleet(40)
    fleet.formRings()
    fleet.run(5000)
    const strangers = new Set<string>()
    for (const member of fleet.members)
      member.tamper = (bytes, to) => {
        if (!member.neighbours?.includes(to)) strangers.add([member.id, to].sort().join())
        return bytes
      }
    fleet.run(30_000)
    expect(strangers.size).toBe(0)
    for (const [at, writer] of fleet.members.slice(0, 3).entries()) {
      writer.write('k', at)
      expect(fleet.converges(fleet.members, 2500)).toBe(true)
    }
    // Their sessions do not all open at once.
    expect(strangers.size).toBeLessThan(40)
    fleet.run(20_000)
    expect(strangers.size).toBeLessThanOrEqual(2 * 40)
  })

  test('in a large fleet, soon reaches a member whose neighbours withhold what they have', () => {
    const fleet = new SimFleet(40)
    fleet.formRings()
    fleet.run(5000)
    const victim =
      fleet.members.find((one) =>
        fleet.members.some(({ id, core }) => !one.neighbours?.includes(id) && core.stats().peers.includes(one.id)),
      ) ?? expect.unreachable()
    for (const member of fleet.members)
      if (victim.neighbours?.includes(member.id)) member.tamper = (bytes, to) => (to === victim.id ? undefined : bytes)
    fleet.members.findLast((member) => member !== victim)?.write('k', 1)
    expect(fleet.reaches(() => victim.get('k') === 1, 25_000)).toBe(true)
  })

  test('with neighbours, reaches a member all of whose peers withhold what they have', () => {
    const fleet = new SimFleet(16)
    fleet.formRings()
    const [victim] = fleet.members
    const honest = fleet.members.filter(
      ({ id, core }) => !victim.core.stats().peers.includes(id) && !core.stats().peers.includes(victim.id),
    )
    for (const member of fleet.members) if (!honest.includes(member)) member.tamper = (bytes, to) => (to === victim.id ? undefined : bytes)
    honest.at(-1)?.write('k', 1)
    expect(fleet.reaches(() => victim.get('k') === 1, 3_600_000)).toBe(true)
  })

  test('with neighbours, draws the node that all have joined no more often than any other', () => {
    const random = new SeededRandom(SEED)
    const members = Array.from({ length: 100 }, (_, at) => ({ id: `n${at}`, state: 'alive', region: '' }) as const)
    const views = members.map(() => new PeerView(random, () => []))
    for (const view of views) for (const count of [1, 100]) view.update(members.slice(0, count))
    expect(views.filter(({ peers }) => peers.includes('n0')).length).toBeLessThan(15)
  })

  test('sends under 12 bytes a second from each idle node', () => {
    const fleet = new SimFleet(6)
    const sent = (): number => fleet.members.reduce((sum, { core }) => sum + core.stats().sentBytes, 0)
    fleet.members[0].write('k', 1)
    fleet.run(5000)
    const before = sent()
    fleet.run(100_000)
    expect((sent() - before) / 6 / 100).toBeLessThan(12)
  })

  test('gives a member that appears the state at once, in bounded pieces', () => {
    const fleet = new SimFleet(2, {}, { antiEntropyMs: 1e9, authorBytesPerSecond: 270_000 })
    const [a, b] = fleet.members
    b.machine.crash()
    fleet.declare(b, 'gone')
    for (let key = 0; key < 30; key++) a.write(`k${key}`, new Uint8Array(40_000))
    fleet.run(1000)
    let longest = 0
    a.tamper = (bytes) => ((longest = Math.max(longest, bytes.length)), bytes)
    b.machine.start()
    fleet.declare(b, 'alive')
    expect(fleet.converges(fleet.members, 5000)).toBe(true)
    expect(longest).toBeLessThan(320_000)
    expect(b.core.stats().receivedBytes).toBeLessThan(1_700_000)
  })

  test('keeps a confirmed write if all nodes crash and its author loses its disk', () => {
    const fleet = new SimFleet(4, { network: { lossRatio: 0.2 } })
    const [a] = fleet.members
    const crashAll = (): void => fleet.members.forEach(({ machine }) => machine.crash())
    a.write('k', 1, () => a.core.confirm(2, crashAll))
    expect(fleet.reaches(() => !a.machine.isRunning)).toBe(true)
    a.disk = []
    fleet.world.calm()
    expect(fleet.members.filter((member) => member.get('k') === 1).length).toBeGreaterThanOrEqual(2)
    expect(fleet.reaches(() => a.get('k') === 1)).toBe(true)
  })

  test('keeps heartbeats within a region, and forgets those of members that are gone', () => {
    const fleet = new SimFleet(4)
    const [east, west, alsoEast] = fleet.members
    const receivers = new Set<string>()
    east.tamper = (bytes, to) => (codec.decode(bytes)?.kind === 'heartbeat' && receivers.add(to), bytes)
    east.core.heartbeats.set(Uint8Array.of(7))
    west.send(alsoEast, { kind: 'heartbeat', bytes: Uint8Array.of(8) })
    fleet.run(10_000)
    expect([[...receivers], [...alsoEast.core.heartbeats.latest()]]).toEqual([[alsoEast.id], [[east.id, Uint8Array.of(7)]]])
    fleet.declare(east, 'gone')
    expect(fleet.reaches(() => alsoEast.core.heartbeats.latest().size === 0)).toBe(true)
  })

  test('converges while its nodes switch to full-state push and back', () => {
    const fleet = new SimFleet(4)
    fleet.run(2000)
    const kinds = new Set<string | undefined>()
    for (const member of fleet.members) member.tamper = (bytes) => (kinds.add(codec.decode(bytes)?.kind), bytes)
    for (const pushers of [4, 2, 0]) {
      for (const [at, member] of fleet.members.entries()) member.pushesEverything = at < pushers
      fleet.run(2000)
      kinds.clear()
      for (const member of fleet.members) member.write(member.id, pushers)
      expect(fleet.converges()).toBe(true)
      fleet.run(10_000)
      expect([kinds.has('push'), kinds.has('query')]).toEqual([pushers > 0, pushers < 4])
    }
  })
})

describe('members that lie', () => {
  /** Signs batches in the name of `node`, outside the fleet. */
  function parcelsOf(node: string, count: number, now: () => number, endorser = node): Parcel[] {
    const replica = newReplica(node, now)
    endorse(replica, endorser)
    return Array.from({ length: count }, (_, at) => {
      replica.set(SPACE, `k${at}`, at)
      return replica.seal().map(({ author, bytes }) => ({ introduction: replica.introduction(author) as Uint8Array, bytes }))
    }).flat()
  }
  const news = (parcels: readonly Parcel[]) => ({ kind: 'news', hasMore: false, parcels }) as const

  test('cannot write in the name of another, and are suspected but not excluded for a bad signature', () => {
    const fleet = new SimFleet(3)
    const [liar, victim, other] = fleet.members
    liar.send(victim, news(parcelsOf(other.id, 1, fleet.now, liar.id)))
    const spoil = (bytes: Uint8Array): Uint8Array => bytes.map((byte, at) => (at === bytes.length - 9 ? ~byte : byte))
    liar.send(victim, news(parcelsOf(other.id, 1, fleet.now).map((parcel) => ({ ...parcel, bytes: spoil(parcel.bytes) }))))
    fleet.run(1000)
    expect([victim.get('k0'), [...victim.suspects]]).toEqual([undefined, [liar.id]])
    liar.write('honest', 1)
    expect(fleet.reaches(() => victim.get('honest') === 1)).toBe(true)
  })

  test('are not heard from outside the fleet', () => {
    const fleet = new SimFleet(2)
    const [member, victim] = fleet.members
    const message = news(parcelsOf(member.id, 1, fleet.now))
    victim.core.receive('stranger', codec.encode(message))
    victim.core.receive(member.id, new MessageCodec('another').encode(message))
    expect(fleet.reaches(() => victim.get('k0') === 0, 1000)).toBe(false)
    member.send(victim, message)
    expect(fleet.reaches(() => victim.get('k0') === 0, 1000)).toBe(true)
  })

  test('are excluded by every node once they have signed two batches with one number, and the others go on', () => {
    const fleet = new SimFleet(6)
    const [liar, ...honest] = fleet.members
    liar.machine.crash()
    const author = liarOf(liar.id)
    const introduction = Buffer.concat([author.claim.bytes, endorsementOf(liar.id, author.claim.bytes)])
    const stamp = fleet.now() * 1024
    for (const [value, { core }] of honest.slice(0, 2).entries()) {
      const { bytes } = author.sign([writeOf('k', value, { space: SPACE, stamp })], { stamp })
      core.receive(liar.id, codec.encode(news([{ introduction, bytes }])))
    }
    honest[2].write('honest', 1)
    expect(fleet.reaches(() => honest.every(({ core }) => !core.hears(liar.id))) && fleet.converges(honest)).toBe(true)
    for (const member of honest) expect([member.get('k'), member.get('honest'), member.suspects.size]).toEqual([undefined, 1, 0])
  })

  test('cannot fill the memory with batches whose predecessor never comes, and the relay is not blamed', () => {
    const fleet = new SimFleet(3)
    const [relay, victim, author] = fleet.members
    const parcels = parcelsOf(author.id, 70, fleet.now)
    relay.send(victim, news(parcels.slice(1)))
    fleet.run(1000)
    expect(victim.core.stats().orphans).toBe(64)
    fleet.run(40_000)
    expect([victim.core.stats().orphans, victim.suspects.size]).toEqual([0, 0])
    relay.send(victim, news(parcels.slice(0, 3).toReversed()))
    expect(fleet.reaches(() => victim.get('k2') === 2, 1000)).toBe(true)
  })

  test('cannot spread a batch that would use up the stamps, or a message past the limit', () => {
    const fleet = new SimFleet(2)
    const [liar, victim] = fleet.members
    liar.send(victim, news(parcelsOf(liar.id, 1, () => fleet.now() + 101 * 365 * 86_400_000)))
    fleet.run(1000)
    expect([victim.get('k0'), victim.suspects.size]).toEqual([undefined, 0])
    liar.send(victim, news([{ introduction: new Uint8Array(0), bytes: new Uint8Array(4 * 2 ** 20) }]))
    fleet.run(1000)
    expect([victim.core.stats().droppedMessages, victim.suspects.size]).toEqual([1, 1])
  })

  test.each([1, 20_000])('cannot hold back a value of %i bytes by naming its record first', (length) => {
    const fleet = new SimFleet(3, {}, { antiEntropyMs: 1e9 })
    const [liar, victim, author] = fleet.members
    fleet.run(2000)
    liar.tamper = () => undefined
    author.tamper = () => undefined
    author.write('k', new Uint8Array(length))
    fleet.run(2000)
    author.tamper = undefined
    const have = codec.encode({ kind: 'have', shortIds: author.replica.records().map(({ id }) => shortIdOf(id)) })
    for (const { id } of [liar, author]) victim.core.receive(id, have)
    expect(fleet.reaches(() => victim.get('k') !== undefined, 3000)).toBe(true)
  })

  test('spend only their own budget with a flood of messages', () => {
    const fleet = new SimFleet(3, {}, { peerBytesPerSecond: 10_000 })
    const [liar, victim, other] = fleet.members
    for (let id = 0; id < 1000; id++) liar.send(victim, { kind: 'fetch', id, items: [] })
    other.write('k', 1)
    fleet.run(1000)
    expect(victim.core.stats().droppedMessages).toBeGreaterThan(800)
    expect(victim.get('k')).toBe(1)
  })

  test('are slowed down as authors of a flood, and nothing is lost', () => {
    const fleet = new SimFleet(3, {}, { authorBytesPerSecond: 10_000 })
    const [flooder, victim, other] = fleet.members
    for (let key = 0; key < 30; key++) flooder.write(`k${key}`, key)
    other.write('k', 1)
    fleet.run(1000)
    expect([victim.get('k'), victim.get('k20')]).toEqual([1, undefined])
    expect(fleet.converges()).toBe(true)
  })

  test('cannot surround a node by joining in large numbers', () => {
    const view = new PeerView(new SeededRandom(SEED))
    const members = Array.from({ length: 2000 }, (_, at) => ({ id: `n${at}`, state: 'alive' as const, region: '' }))
    view.update(members.slice(0, 20))
    const staying = view.peers.slice(0, 4)
    view.update(members)
    const flooded = [...view.peers]
    for (let round = 0; round < 200; round++) view.rotate()
    expect(view.peers.slice(0, 4)).toEqual(staying)
    expect(view.peers.filter((peer) => !flooded.includes(peer)).length).toBeGreaterThan(6)
  })

  test('cannot bring back what was deleted behind a stable cut, and neither can a member that was away', () => {
    const fleet = new SimFleet(4)
    const [writer, deleter, away, liar] = fleet.members
    writer.write('k', 'x'.repeat(100_000))
    fleet.converges()
    const old = liar.replica
      .records()
      .map(({ author, bytes }) => ({ introduction: liar.replica.introduction(author) as Uint8Array, bytes }))
    away.disk = away.replica.snapshot()
    away.machine.crash()
    deleter.replica.delete(SPACE, 'k')
    deleter.publish(() => deleter.replica.seal())
    fleet.run(2000)
    for (const member of [writer, deleter]) {
      const cut = member.replica.cut()
      expect(cut).toBeDefined()
      let isStable = false
      member.core.stabilize(() => (isStable = true))
      expect(fleet.reaches(() => isStable, 20_000)).toBe(member === deleter)
      fleet.declare(away, 'gone')
      expect(fleet.reaches(() => isStable)).toBe(true)
      member.publish(() => member.replica.compact(cut))
      fleet.run(2000)
    }
    expect(deleter.replica.records().reduce((sum, { writes }) => sum + writes, 0)).toBe(0)
    away.machine.start()
    fleet.declare(away, 'alive')
    liar.send(deleter, news(old))
    fleet.run(1000)
    expect(fleet.converges()).toBe(true)
    expect(fleet.members.filter((member) => member.get('k') !== undefined)).toHaveLength(0)
  })
})
