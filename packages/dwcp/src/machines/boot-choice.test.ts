import type { Grant } from '@dwcp/interface'
import { SeededRandom, shareOf } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type NodeDisks, newestOf } from '../fleet/disk-records.ts'
import { type BootFacts, chooseBoot } from './boot-choice.ts'

const disks = (node: string, more: Partial<NodeDisks> = {}): NodeDisks => ({
  id: 'vm',
  node,
  kind: 'qemu',
  identity: 'x',
  generation: 2,
  replaces: [],
  standing: 'own',
  fields: {},
  sizeBytes: 1,
  replicas: 1,
  isOff: true,
  isStopped: true,
  ...more,
})
const old = (node: string) => disks(node, { standing: 'copy', generation: 1 })
const equal = (node: string, more = {}) => disks(node, { standing: 'copy', finalEpoch: 7, ...more })
const ENDED: Grant = { workload: 'vm', owner: 'b', epoch: 7, active: true, ended: 'stopped', keepers: ['a', 'b', 'c'] }
const HELD: Grant = { workload: 'vm', owner: 'b', epoch: 7, active: true }

type Around = Partial<BootFacts> & { silent?: string }
const factsOf = (all: readonly NodeDisks[], { silent = '', ...more }: Around = {}): BootFacts => ({
  all,
  newest: newestOf(all, () => false),
  grant: undefined,
  answers: (node) => !silent.includes(node),
  isInGroup: true,
  hasDisks: true,
  hadDisks: false,
  ...more,
})

const PLAIN = { replaces: [], isForced: false, isBlank: false }
const FORCED = { ...PLAIN, isForced: true }
const BLANK = { replaces: ['x'], isForced: false, isBlank: true }
const no = (why: string, node?: string) => expect.objectContaining({ why, ...(node && { node }) })
const lostOwner = { grant: ENDED, silent: 'b' }

// The node a is asked to boot: without a flag, with --force-disks, and with --blank-disks.
test.for<[string, NodeDisks[], Around, ...unknown[]]>([
  ['a new machine', [], {}, PLAIN, no('has-none'), { ...BLANK, replaces: [] }],
  ['its own disks', [disks('a'), old('b')], { silent: 'b' }, PLAIN, FORCED, no('has-own')],
  ['an old copy', [old('a'), disks('b')], {}, no('elsewhere', 'b'), { ...FORCED, replaces: ['x'] }, no('has-own')],
  ['disks that were overtaken', [disks('a', { generation: 1 }), disks('b')], {}, no('elsewhere', 'b')],
  ['a silent owner', [disks('b')], { silent: 'b' }, no('silent', 'b'), no('has-none'), BLANK],
  ['a machine that runs', [old('a'), disks('b', { isOff: false })], {}, no('running', 'b'), no('running', 'b'), no('running', 'b')],
  ['a name that is held', [old('a')], { grant: HELD, silent: 'b' }, no('running', 'b'), no('running', 'b'), no('running', 'b')],
  ['an equal copy beside its owner', [equal('a'), disks('b')], { grant: ENDED }, no('elsewhere', 'b')],
  ['an equal copy of a silent owner', [equal('a'), disks('b'), equal('c')], lostOwner, FORCED, { ...FORCED, replaces: ['x'] }],
  ['an equal copy of an earlier run', [equal('a', { finalEpoch: 6 }), disks('b')], lostOwner, no('silent', 'b')],
  ['an equal copy elsewhere', [old('a'), disks('b'), equal('c')], lostOwner, no('elsewhere', 'c'), no('better-copy', 'c')],
  [
    'a copy that has booted unheard',
    [disks('a'), equal('b', { finalEpoch: 6 })],
    lostOwner,
    no('last-silent', 'b'),
    { ...FORCED, replaces: ['x'] },
  ],
  ['the same, where no group says so', [disks('a'), old('b')], { ...lostOwner, isInGroup: false }, PLAIN, FORCED],
  ['a restore beside a silent owner', [disks('a', { identity: 'y', replaces: ['x'] }), disks('b')], lostOwner, PLAIN, FORCED],
  ['an equal copy that is bad', [equal('a', { damage: 'cut' }), disks('b')], lostOwner, no('silent', 'b')],
  ['its own disks, changed', [disks('a', { damage: 'cut' })], {}, no('bad', 'a'), FORCED],
  ['the same, with an equal copy', [disks('a', { damage: 'cut' }), equal('c')], { grant: ENDED }, no('elsewhere', 'c'), FORCED],
  ['copies that differ', [disks('a', { checksum: '1' }), equal('b', { checksum: '2' })], { grant: ENDED }, no('differing'), FORCED],
  [
    'the same, on the replica',
    [equal('a', { checksum: '1' }), disks('b', { checksum: '2' })],
    { grant: ENDED },
    no('differing'),
    { ...FORCED, replaces: ['x'] },
  ],
  ['a file that is gone', [disks('a', { isIncomplete: true })], {}, PLAIN, FORCED, BLANK],
  ['a move that is not settled', [disks('a', { standing: 'unsettled' })], {}, no('only-copies')],
  ['unrelated disks elsewhere', [disks('b'), disks('c', { identity: 'y' })], {}, no('ambiguous')],
  ['unrelated disks, one of them here', [disks('a'), disks('c', { identity: 'y' })], {}, PLAIN, { ...FORCED, replaces: ['x', 'y'] }],
  ['disks that were given up', [disks('a'), disks('c', { identity: 'y', replaces: ['x'] })], {}, no('elsewhere', 'c')],
  ['a last owner that has said nothing', [], lostOwner, no('last-silent', 'b')],
  ['the same, of a machine without disks', [], { ...lostOwner, hasDisks: false }, PLAIN],
  ['disks that are all gone', [], { hadDisks: true }, no('lost')],
])('%s', ([, all, around, ...expected]) => {
  const uses = [undefined, 'force', 'blank'] as const
  expect(uses.slice(0, expected.length).map((use) => chooseBoot(factsOf(all, around), 'a', use))).toEqual(expected)
})

const NODES = ['a', 'b', 'c', 'd']
const SEEDS = Array.from({ length: 5_000 }, (_, seed) => seed)

test('a start without a flag boots the last writes whenever a node that answers has them, and never anything else', () => {
  const outcomes = new Set<string>()
  for (const seed of shareOf('boot choices', SEEDS, 200)) {
    const random = new SeededRandom(seed)
    const pick = () => NODES[random.below(NODES.length)] as string
    /** What each node has, and the run whose writes those are. */
    const held = new Map<string, { record: NodeDisks; run: number }>()
    const gossip = new Map<string, NodeDisks>()
    let grant: Grant | undefined
    let lastRun = 0
    /** The nodes that know of themselves that they have all writes. */
    let heirs: string[] = []
    for (let step = 0; step < 40; step++) {
      const self = pick()
      const silent = NODES.filter((node) => node !== self && random.chance(0.3)).join()
      const up = NODES.filter((node) => !silent.includes(node))
      // Of a silent node, the others know what they last heard.
      for (const [node, { record }] of held) if (up.includes(node)) gossip.set(node, record)
      const choice = chooseBoot(factsOf([...gossip.values()], { grant, silent }), self, undefined)
      outcomes.add('why' in choice ? choice.why : String(choice.isForced))
      const where = `seed ${seed}, step ${step}`
      if ('why' in choice) {
        const ready = heirs.filter((node) => up.includes(node))
        if (ready.length > 0)
          expect(
            ready.filter((node) => node !== self),
            where,
          ).toContain(choice.why === 'elsewhere' && choice.node)
        continue
      }
      expect(held.get(self)?.run ?? 0, where).toBe(lastRun)
      // It runs, may move once, and is stopped.
      lastRun++
      let generation = (held.get(self)?.record.generation ?? 0) + 1
      const owner = random.chance(0.3) ? (up[random.below(up.length)] as string) : self
      if (owner !== self) held.set(self, { record: disks(self, { standing: 'copy', generation: generation++ }), run: -1 })
      const epoch = (grant?.epoch ?? 0) + 1
      const replicas = up.filter((node) => node !== owner && random.chance(0.4))
      heirs = [owner, ...replicas]
      held.set(owner, { record: disks(owner, { generation }), run: lastRun })
      for (const node of replicas) held.set(node, { record: equal(node, { generation, finalEpoch: epoch }), run: lastRun })
      grant = { workload: 'vm', owner, epoch, active: true, ended: 'stopped', keepers: heirs }
      // The last news may be late. That a node has disks at all is known by the end of a run.
      for (const [node, { record }] of held) if (up.includes(node) && (!gossip.has(node) || random.chance(0.7))) gossip.set(node, record)
    }
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['true', 'false', 'elsewhere', 'silent', 'last-silent']))
})
