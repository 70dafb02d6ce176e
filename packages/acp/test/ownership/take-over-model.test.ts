// Every order in which three nodes can write, acknowledge, answer, give orders and restart, with the group's real rules.
import { expect, test } from 'vitest'
import type { OwnershipRecord } from '../../src/ownership/record.ts'
import { applyCommand, type WorkloadCommand } from '../../src/ownership/rules.ts'

const BUGS = [
  'drops a keeper before the commit',
  'adds a keeper that it does not wait for',
  'acknowledges after falling silent',
  'answers before the record is safe',
  'begins no new session',
] as const
type Bug = (typeof BUGS)[number]
const NAMES = ['a', 'b', 'c'] as const
type Name = (typeof NAMES)[number]

interface Member {
  /** One character for each record: its epoch. */
  readonly disk: string
  /** The latest epoch that it has heard of. */
  readonly epoch: number
  readonly runs: boolean
  readonly waitsFor: readonly string[]
  /** Who has acknowledged the last record. */
  readonly acks: readonly string[]
  readonly order: WorkloadCommand | undefined
  /** The group's answer to the order, while it is on its way. */
  readonly reply: OwnershipRecord | 'refused' | undefined
}

interface World extends Readonly<Record<Name, Member>> {
  readonly record: OwnershipRecord
  readonly answered: string
  /** An order of a process that has ended. */
  readonly orphan: WorkloadCommand | undefined
  readonly writesLeft: number
  readonly eventsLeft: number
}

const idle = (disk: string, epoch: number): Member => ({
  disk,
  epoch,
  runs: false,
  waitsFor: [],
  acks: [],
  order: undefined,
  reply: undefined,
})
const othersOf = (name: Name, { keepers = [] }: OwnershipRecord) => keepers.filter((keeper) => keeper !== name)
const running = (name: Name, disk: string, record: OwnershipRecord): Member => ({
  ...idle(disk, record.epoch),
  runs: true,
  waitsFor: othersOf(name, record),
})

function* stepsOf(world: World, name: Name, bug?: Bug): Generator<World> {
  const { record, [name]: self } = world
  const { disk, epoch, order, reply, waitsFor } = self
  const become = (change: Partial<Member>, rest: Partial<World> = {}): World => ({ ...world, ...rest, [name]: { ...self, ...change } })
  const command = (what: WorkloadCommand['what'], more = {}): WorkloadCommand => ({
    what,
    from: name,
    subject: 'w',
    epoch,
    object: '',
    ...more,
  })
  const listeners = NAMES.filter((other) => other !== name && world[other].epoch === epoch).filter(
    (other) => world[other].order?.what !== 'succeed' || bug === 'acknowledges after falling silent',
  )
  const copyTo = (other: Name) => ({ [other]: { ...world[other], disk } })
  const isSafe = waitsFor.every((keeper) => self.acks.includes(keeper))

  if (order && !reply) {
    const { outcome, record: next = record } = applyCommand(order, record, 0)
    yield become({ reply: outcome === 'done' ? next : 'refused' }, { record: next })
  } else if (order && reply) {
    if (reply === 'refused' || order.what === 'end' || order.what === 'transfer') yield become({ order: undefined, reply: undefined })
    else yield become(running(name, disk, reply))
  } else if (epoch < record.epoch) {
    const isGiven = record.owner === name && !record.active
    yield become({ ...idle(disk, record.epoch), order: isGiven ? command('activate', { epoch: record.epoch }) : undefined })
  }
  if (self.runs) {
    if (world.writesLeft > 0) yield become({ disk: `${disk}${epoch}`, acks: [] }, { writesLeft: world.writesLeft - 1 })
    for (const other of listeners)
      if (waitsFor.includes(other) && !self.acks.includes(other)) yield become({ acks: [...self.acks, other].toSorted() }, copyTo(other))
    if ((isSafe || bug === 'answers before the record is safe') && !world.answered.startsWith(disk))
      yield { ...world, answered: disk.startsWith(world.answered) ? disk : 'a contradiction' }
  }
  if (world.eventsLeft === 0) return
  const spent = { eventsLeft: world.eventsLeft - 1 }
  yield become(idle(disk, record.epoch), { ...spent, orphan: bug === 'begins no new session' && !reply ? order : undefined })
  if (order) return
  if (!self.runs) return yield become({ order: command('succeed') }, spent)
  yield become({ runs: false, order: command('end') }, spent)
  for (const other of waitsFor) {
    const keepers = waitsFor.filter((keeper) => keeper !== other)
    yield become({ order: command('keep', { keepers }), waitsFor: bug === 'drops a keeper before the commit' ? keepers : waitsFor }, spent)
  }
  for (const other of listeners) {
    const copied = { ...spent, ...copyTo(other) }
    if (isSafe) yield become({ runs: false, order: command('transfer', { object: other }) }, copied)
    if (waitsFor.includes(other)) continue
    const keepers = [...waitsFor, other]
    yield become(
      { order: command('keep', { keepers }), waitsFor: bug === 'adds a keeper that it does not wait for' ? waitsFor : keepers },
      copied,
    )
  }
}

/** @returns how many states there are. @throws at the first one that breaks a promise. */
function explore(keepers: readonly Name[], eventsLeft: number, bug?: Bug): number {
  const record = { workload: 'w', epoch: 1, owner: 'a', active: true, keepers }
  const open: World[] = [
    { a: running('a', '', record), b: idle('', 1), c: idle('', 1), record, answered: '', orphan: undefined, writesLeft: 2, eventsLeft },
  ]
  const seen = new Set<string>()
  for (let world = open.pop(); world; world = open.pop()) {
    const next: World[] = []
    if (world.orphan) next.push({ ...world, orphan: undefined, record: applyCommand(world.orphan, world.record, 0).record ?? world.record })
    for (const name of NAMES) {
      if (world.record.keepers?.includes(name) && !world[name].disk.startsWith(world.answered))
        throw new Error(`broken: a keeper lacks an answer in ${JSON.stringify(world)}`)
      next.push(...stepsOf(world, name, bug))
    }
    const { active, epoch, owner } = world.record
    for (const after of next) {
      const isWrittenTo = after[owner as Name].disk !== world[owner as Name].disk && after.writesLeft === world.writesLeft
      if (active && isWrittenTo) throw new Error(`broken: the owner of epoch ${epoch} acknowledges a former one`)
      if (seen.size < seen.add(JSON.stringify(after)).size) open.push(after)
    }
  }
  return seen.size
}

const EVENTS = process.env['DWCP_WHOLE'] === '1' ? 3 : 2

test.each<Name[]>([
  ['a', 'b'],
  ['a', 'b', 'c'],
])('every keeper has every answer, and a former owner is fenced (%#)', { timeout: 600_000 }, (...keepers) => {
  expect(explore(keepers, EVENTS)).toBeGreaterThan(1000)
})

test.each(BUGS)('the model finds a node that %s', (bug) => {
  expect(() => explore(['a', 'b'], 2, bug)).toThrow(/^broken/)
})
