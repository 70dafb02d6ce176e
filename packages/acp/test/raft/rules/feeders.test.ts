import { expect, test } from 'vitest'
import { isFromFeeder, type Message } from '../../../src/raft/message.ts'
import type { Raft } from '../../../src/raft/raft.ts'
import { Stage } from '../stage.ts'

const VOTERS = ['a', 'b', 'c']
const COMMAND = Uint8Array.of(1)

/** A group that `a` leads. A test drops the messages that it wants lost. */
class Fleet {
  readonly stage = new Stage()
  readonly learners: string[]
  readonly hidden = new Set<string>()
  readonly gone = new Set<string>()
  leader: Raft
  isLost = (_message: Message): boolean => false

  constructor(count: number, fanOut?: number, prepare = (_fleet: Fleet): void => undefined) {
    const learners = Array.from({ length: count }, (_, at) => `l${String(at).padStart(3, '0')}`)
    this.learners = learners
    for (const id of [...VOTERS, ...learners])
      this.stage.add(id, {
        voters: VOTERS,
        learners,
        options: { ...(fanOut && { fanOut }), isHidden: () => this.hidden.has(id), isGone: (one) => this.gone.has(one) },
      })
    prepare(this)
    this.stage.pass('a', 2000)
    this.settle()
    this.leader = this.raft('a')
    this.pass(4000)
  }

  raft(id: string): Raft {
    return this.stage.actor(id).raft
  }

  settle(): Message[] {
    const { stage } = this
    const sent: Message[] = []
    for (let message = stage.messages[0]; message; message = stage.messages[0]) {
      sent.push(message)
      if (this.isLost(message)) stage.messages.shift()
      else stage.deliver()
    }
    return sent
  }

  pass(ms: number): Message[] {
    return Array.from({ length: ms / 100 }).flatMap(() => {
      for (const id of this.stage.ids) this.stage.pass(id, 100)
      return this.settle()
    })
  }

  write(): Message[] {
    this.leader.propose(COMMAND)
    this.stage.work(this.leader.id)
    return this.settle()
  }

  get behind(): string[] {
    return this.learners.filter((id) => this.raft(id).commitIndex < this.leader.commitIndex)
  }

  fedBy(feeder: string): string[] {
    return this.learners.filter((id) => this.raft(id).feederId === feeder)
  }

  /** A learner that the leader feeds, and those that this one feeds. */
  get branch(): { feeder: string; share: string[] } {
    const [feeder = ''] = this.fedBy(this.leader.id)
    return { feeder, share: this.fedBy(feeder) }
  }

  get servedLearners(): string[] {
    return this.leader.served.filter((id) => this.learners.includes(id))
  }
}

const withEntries = (messages: Message[]): Message[] => messages.filter((one) => 'entries' in one && one.entries.length > 0)

test('100 learners are served by the leader, and 101 by one of them', () => {
  const served = new Fleet(100)
  served.write()
  expect(served.pass(2000).filter((one) => isFromFeeder(one) || one.kind === 'follow')).toEqual([])
  expect([served.servedLearners.length, served.behind]).toEqual([100, []])

  const fed = new Fleet(101)
  fed.write()
  fed.pass(2000)
  expect([fed.servedLearners, fed.fedBy('a').length, fed.branch.share.length, fed.behind]).toEqual([[], 1, 100, []])
})

test.each([6, 30, 31, 200])('each of %i learners gets an entry once and within 2 s, from a member that sends it to at most 5', (count) => {
  const fleet = new Fleet(count, 5)
  const copies = withEntries([...fleet.write(), ...fleet.pass(2000)]).filter(({ to }) => !VOTERS.includes(to))
  expect(copies.map(({ to }) => to).sort()).toEqual(fleet.learners)
  expect(Math.max(...Object.values(Object.groupBy(copies, ({ from }) => from)).map((all = []) => all.length))).toBeLessThanOrEqual(5)
  expect([fleet.behind, fleet.learners.filter((id) => fleet.raft(id).leaderId !== 'a')]).toEqual([[], []])
})

test('the leader of 10,000 learners sends 16 of them two messages a second, and nothing to the others', () => {
  const stage = new Stage()
  const learners = Array.from({ length: 10_000 }, (_, at) => `l${at}`)
  const leader = stage.add('a', { voters: ['a'], learners })
  const sent: Message[] = []
  for (let passedMs = 0; passedMs < 8000; passedMs += 100) {
    stage.pass('a', 100)
    for (const { to, term, ...message } of stage.messages.splice(0)) {
      if (passedMs >= 4000) sent.push({ to, term, ...message })
      const end = { commitIndex: leader.commitIndex, lastIndex: leader.lastIndex, lastTerm: term, round: 0 }
      const traits = { isFed: true, isServed: false, isHidden: false, deputy: undefined, silent: [], admissionNumbers: [] }
      leader.step({ from: to, to: 'a', term, kind: 'follow', ...end, ...traits })
    }
  }
  expect([new Set(sent.map(({ to }) => to)).size, sent.length, leader.served]).toEqual([16, 16 * 2 * 4, []])
})

test('a leader whose 10,000 learners are slow to answer calls one of each share, and then 20 a second', () => {
  const stage = new Stage()
  stage.add('a', { voters: ['a'], learners: Array.from({ length: 10_000 }, (_, at) => `l${at}`) })
  while (stage.messages.length === 0) stage.pass('a', 100)
  for (let passedMs = 0; passedMs < 10_000; passedMs += 100) stage.pass('a', 100)
  const { size } = new Set(stage.messages.map(({ to }) => to))
  expect(size).toBeGreaterThan(16 + 100)
  expect(size).toBeLessThanOrEqual(16 + 200)
})

test('no feeder passes on an entry that is not committed, not even to a learner whose request waits', () => {
  const fleet = new Fleet(20, 5)
  const { feeder, share } = fleet.branch
  const { lastIndex } = fleet.leader
  fleet.leader.promote([feeder])
  fleet.pass(500)
  for (const voter of ['b', 'c']) fleet.stage.stalled.add(voter)
  fleet.leader.expedite(feeder, lastIndex + 1)
  for (const learner of share) fleet.raft(feeder).hurry(learner)
  fleet.write()
  fleet.pass(500)
  expect(fleet.learners.filter((id) => fleet.raft(id).lastIndex > lastIndex)).toEqual([feeder])
})

test('a feeder that falls silent is replaced within 2.5 s, and one whose link breaks at once', () => {
  const fleet = new Fleet(20, 5)
  const first = fleet.branch
  fleet.stage.cut.add(first.feeder)
  fleet.write()
  fleet.pass(2500)
  expect(fleet.behind).toEqual([first.feeder])

  fleet.pass(1000)
  const second = fleet.branch
  fleet.stage.cut.add(second.feeder)
  fleet.leader.linkDown(second.feeder)
  fleet.write()
  expect(second.share.filter((id) => fleet.raft(id).feederId === second.feeder)).toEqual([])
  fleet.stage.cut.clear()
  fleet.pass(3000)
  expect([fleet.behind, fleet.servedLearners]).toEqual([[], []])
})

test('beyond 16 shares feeders feed feeders, and one of those that falls silent is replaced as soon', () => {
  const fleet = new Fleet(400, 20)
  const { feeder, share } = fleet.branch
  expect([fleet.fedBy('a').length, share.map((id) => fleet.fedBy(id).length)]).toEqual([16, [11, 11]])
  fleet.stage.cut.add(feeder)
  fleet.write()
  fleet.pass(2500)
  expect([fleet.behind, fleet.servedLearners]).toEqual([[feeder], []])
})

test('a feeder that has just acknowledged a large entry may be silent for longer, but for at most 5 s', () => {
  const fleet = new Fleet(20, 5)
  const { feeder } = fleet.branch
  fleet.leader.expedite(feeder, fleet.leader.lastIndex + 1)
  fleet.leader.propose(new Uint8Array(2 ** 20))
  fleet.write()
  fleet.stage.cut.add(feeder)
  fleet.pass(3000)
  expect(fleet.leader.feeds(feeder)).toBe(true)
  fleet.pass(2000)
  expect(fleet.behind.filter((id) => id !== feeder)).toEqual([])
})

test('a feeder that gets beats and no entries is replaced', () => {
  const fleet = new Fleet(20, 5)
  const { feeder } = fleet.branch
  fleet.isLost = (message) => message.from === 'a' && message.to === feeder && withEntries([message]).length > 0
  fleet.write()
  fleet.pass(5000)
  expect(fleet.behind).toEqual([])
})

test('a feeder whose answers all take more than a second is replaced, and one that is late once is not', () => {
  const fleet = new Fleet(20, 5)
  const { feeder } = fleet.branch
  const holdAnswers = (): void => {
    const held: Message[] = []
    fleet.isLost = (message) => message.from === feeder && message.to === 'a' && held.push(message) > 0
    while (held.length === 0) fleet.pass(100)
    fleet.pass(1000)
    fleet.isLost = () => false
    fleet.stage.messages.push(...held)
    fleet.settle()
  }
  holdAnswers()
  fleet.pass(3000)
  expect(fleet.branch.feeder).toBe(feeder)
  holdAnswers()
  holdAnswers()
  fleet.pass(500)
  expect(fleet.branch.share).toContain(feeder)
})

test('learners behind feeders forget a leader that is gone as soon as others do, and follow the next one', () => {
  const fleet = new Fleet(40, 5)
  fleet.isLost = ({ kind }) => kind === 'vote'
  fleet.stage.cut.add('a')
  fleet.pass(2000)
  expect(fleet.learners.filter((id) => fleet.raft(id).leaderId !== undefined)).toEqual([])
  fleet.isLost = () => false
  fleet.pass(2000)
  expect(new Set(fleet.learners.map((id) => fleet.raft(id).leaderId))).toEqual(new Set([fleet.raft('b').leaderId ?? 'none']))
})

test('the leader serves a learner while its feeder does not reach it, in either direction', () => {
  for (const isToFeeder of [false, true]) {
    const fleet = new Fleet(20, 5)
    const { feeder, share } = fleet.branch
    const [learner] = share
    fleet.isLost = ({ from, to }) => (isToFeeder ? from === learner && to === feeder : from === feeder && to === learner)
    fleet.write()
    fleet.pass(5000)
    expect([fleet.behind, fleet.servedLearners]).toEqual([[], [learner]])
    fleet.isLost = () => false
    fleet.pass(2000)
    expect([fleet.fedBy(feeder), fleet.servedLearners]).toEqual([share, []])
  }
})

test('a feeder that reaches only the leader gives up its place', () => {
  const fleet = new Fleet(20, 5)
  const { feeder } = fleet.branch
  fleet.isLost = ({ from, to }) => [from, to].includes(feeder) && ![from, to].includes('a')
  fleet.write()
  fleet.pass(10_000)
  expect([fleet.behind, fleet.servedLearners]).toEqual([[], [feeder]])
})

test('the leader serves the learners that ignore feeders, even if all do', () => {
  for (const step of [1, 4]) {
    const isOlder = (id: string): boolean => Number(id.slice(1)) % step === 0
    const fleet = new Fleet(20, 5, (one) => (one.isLost = (message) => isFromFeeder(message) && isOlder(message.to)))
    fleet.write()
    fleet.pass(2000)
    expect([fleet.behind, fleet.servedLearners.sort()]).toEqual([[], fleet.learners.filter(isOlder)])
  }
})

test('learners that are known to be gone are called a few at a time, and one that is back at once', () => {
  const fleet = new Fleet(202, undefined, (one) => {
    for (const id of one.learners.slice(101)) for (const set of [one.gone, one.stage.cut]) set.add(id)
  })
  expect(new Set(fleet.pass(500).flatMap(({ to }) => (fleet.gone.has(to) ? [to] : []))).size).toBeLessThanOrEqual(11)
  for (const set of [fleet.gone, fleet.stage.cut]) set.delete('l150')
  fleet.pass(500)
  expect(fleet.raft('l150').feederId).toBe('a')
})

test('a feeder has about 4 MiB on their way at a time, and those who wait for their turn do not count as lagging', () => {
  const fleet = new Fleet(101)
  const { feeder } = fleet.branch
  const held: Message[] = []
  fleet.isLost = (message) => message.from === feeder && withEntries([message]).length > 0 && held.push(message) > 0
  fleet.leader.propose(new Uint8Array(2 ** 19))
  fleet.write()
  while (held.length === 0) fleet.pass(100)
  expect(held).toHaveLength(8)
  fleet.pass(4000)
  expect(fleet.raft(feeder).owes(fleet.leader.commitIndex)).toBe(true)
  fleet.isLost = () => false
  fleet.pass(1000)
  expect(fleet.behind).toEqual([])
})

test('a hidden learner feeds others only if all of them are hidden', () => {
  const fleet = new Fleet(12, 5)
  const { feeder, share } = fleet.branch
  for (const id of [feeder, ...share.slice(1)]) fleet.hidden.add(id)
  fleet.pass(5000)
  expect(fleet.branch.feeder).toBe(share[0])
  fleet.hidden.add(share[0] ?? '')
  fleet.write()
  expect(fleet.pass(5000).filter(({ kind }) => kind === 'call')).toEqual([])
  expect([fleet.branch.feeder, fleet.behind]).toEqual([share[0], []])
})

test("a learner that has lost its disk gets its feeder's snapshot, is admitted once, and can become a voter", () => {
  const fleet = new Fleet(20, 5)
  const { feeder, share } = fleet.branch
  const [learner = ''] = share
  fleet.stage.compact(feeder, fleet.leader.commitIndex)
  fleet.stage.replaceDisk(learner, 77)
  const { lastIndex } = fleet.leader
  const snapshots = fleet.pass(6000).filter((message) => 'snapshot' in message)
  expect(snapshots.map(({ from, to }) => [from, to])).toEqual([[feeder, learner]])
  expect([fleet.raft(learner).isNewcomer, fleet.leader.lastIndex]).toEqual([false, lastIndex + 1])

  fleet.leader.promote([learner])
  expect(fleet.leader.newcomers).toEqual([learner])
  fleet.pass(1000)
  expect(fleet.leader.newcomers).toEqual([])
  fleet.leader.reconfigure([{ kind: 'add', member: learner }])
  fleet.write()
  fleet.pass(2000)
  expect([fleet.raft(learner).feederId, fleet.raft(learner).commitIndex]).toEqual([undefined, fleet.leader.lastIndex])
})

test('a restarted learner is not sent again what it has on its disk', () => {
  const fleet = new Fleet(20, 5)
  const { feeder, share } = fleet.branch
  const [learner = ''] = share
  fleet.stage.restart(learner)
  fleet.raft(feeder).linkDown(learner)
  expect(withEntries(fleet.pass(1000))).toEqual([])
  expect(fleet.behind).toEqual([])
})

test('the feeders keep their places when learners come and go, and a removed learner loses its leader', () => {
  const fleet = new Fleet(60, 20)
  const feeders = fleet.fedBy('a')
  const [removed = ''] = fleet.branch.share
  const added = fleet.stage.add('new')
  fleet.leader.reconfigure([
    { kind: 'remove', member: removed },
    { kind: 'add-learner', member: 'new' },
  ])
  fleet.write()
  expect(added.commitIndex).toBeGreaterThanOrEqual(fleet.leader.configurationIndex)
  fleet.pass(2000)
  expect([fleet.fedBy('a'), fleet.raft(removed).leaderId, fleet.behind]).toEqual([feeders, undefined, [removed]])
})
