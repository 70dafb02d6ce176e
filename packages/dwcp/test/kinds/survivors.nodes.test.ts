// Workloads that outlive their node. A map stands for each host.
import { join } from 'node:path'
import { createHostingMemoryDriver, eventually, type MemoryWorkload } from '@dwcp/compliance'
import { type OwnershipRecord, openJournal } from '@dwcp/migration'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import type { DwcpNode, MigrationPhase, MigrationProgress, NodeOptions } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'

const isWhole = process.env['DWCP_WHOLE'] === '1'
const SPEC = { kind: 'memory', id: 'w', pages: 16 }

/** Hosts with a node each. The test fails if two of them ever run the workload at once. */
class Hosts extends TestNodes {
  readonly #hosts = new Map<string, Map<string, MemoryWorkload>>()
  readonly #nodes = new Map<string, DwcpNode>()
  readonly #addresses: Record<string, DwcpNode['address']> = {}
  readonly #options: Partial<NodeOptions>
  #mostRunning = 0

  constructor(options: Partial<NodeOptions> = {}) {
    super()
    this.#options = options
    onTestFinished(() => expect(this.#mostRunning).toBeLessThanOrEqual(1))
  }

  host(id: string): Map<string, MemoryWorkload> {
    return this.#hosts.get(id) ?? this.#hosts.set(id, new Map()).get(id) ?? new Map()
  }

  /** The hosts that have a copy of the workload, and whether it runs. */
  copies(): readonly string[] {
    return [...this.#hosts].flatMap(([id, host]) => (host.has('w') ? [`${id} ${host.get('w')?.running ? 'runs' : 'paused'}`] : [])).sort()
  }

  async up(id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> {
    const onRunning = (): void => {
      this.#mostRunning = Math.max(this.#mostRunning, this.copies().filter((copy) => copy.endsWith('runs')).length)
    }
    const drivers = [createHostingMemoryDriver({ host: this.host(id), onRunning })]
    const { [id]: _own, ...peers } = this.#addresses
    const node = await this.start(id, { drivers, peers, ...this.#options, ...options })
    this.#addresses[id] = node.address
    this.#nodes.set(id, node)
    return node
  }

  /** Leaves a paused copy on a host, with this record in the journal of its node. */
  async leave(id: string, record: object | undefined): Promise<void> {
    await createHostingMemoryDriver({ host: this.host(id) }).run(SPEC)
    await using journal = await openJournal(join(this.home, id, 'ownership'))
    if (record !== undefined) await journal.write({ workload: 'w', lineage: 'l', refused: [], ...record } as unknown as OwnershipRecord)
  }
}

const stateOn = (node: DwcpNode): string | undefined => node.workloads().find(({ id }) => id === 'w')?.state
const held = (epoch: number, active: boolean, more = {}): object => ({ state: 'held', epoch, active, attempts: 0, ...more })
const offered = { state: 'offered', epoch: 1, active: true, attempts: 1, to: 'b' }
const moved = { state: 'moved', epoch: 2, owner: 'b' }
const ACCEPTED: readonly (readonly [string, object, object, string])[] = [
  ['offered, and accepted', offered, held(2, false, { givenBy: 'a' }), 'a runs'],
  ['offered, and activated', offered, held(2, true, { givenBy: 'a' }), 'b runs'],
]

describe('without a group', () => {
  test.each([
    ['owned and active', held(1, true), ['a runs'], 'running'],
    ['taken back and not yet active', held(3, false), ['a runs'], 'running'],
    ['created and never started', held(1, false), [], 'ended'],
    ['ended', { state: 'ended', epoch: 1, reason: 'over' }, [], 'ended'],
    ['unknown', undefined, [], undefined],
  ])('a survivor that is %s is settled without any other node', async (_what, record, copies, state) => {
    const hosts = new Hosts()
    await hosts.leave('a', record)
    const a = await hosts.up('a')
    expect(hosts.copies()).toEqual(copies)
    await eventually(() => expect(stateOn(a)).toBe(state))
  })

  test.each<readonly [string, object, object | undefined, string]>([
    ['offered, and the offer has not arrived', offered, undefined, 'a runs'],
    ...(isWhole ? ACCEPTED : []),
    ['moved, and not activated', moved, held(2, false, { givenBy: 'a' }), 'a runs'],
    ['moved, and activated', moved, held(2, true, { givenBy: 'a' }), 'b runs'],
  ])('after both nodes died when it was %s, it waits for the target and then runs once', async (_when, source, target, copy) => {
    const hosts = new Hosts()
    await hosts.leave('a', source)
    await hosts.leave('b', target)
    const a = await hosts.up('a')
    expect(hosts.copies()).toEqual(['a paused', 'b paused'])
    expect(a.workloads()).toMatchObject([{ id: 'w', phase: 'settling' }])
    const b = await hosts.up('b')
    await eventually(() => expect(hosts.copies()).toEqual([copy]))
    await eventually(() => expect(stateOn(copy === 'a runs' ? a : b)).toBe('running'))
  })

  test('it runs on while its node is down, keeps its name and its room, and is lost only if it dies', async () => {
    const hosts = new Hosts()
    const b = await hosts.up('b')
    let a = await hosts.up('a', { capacity: { cpuMilli: 1000 } })
    await acquainted(a, b)
    await a.run(SPEC, { demand: { cpuMilli: 600 } })
    await eventually(() => expect(b.fleet.workloads()).toMatchObject([{ outlivesNode: true }]))
    await a.close()
    expect(hosts.copies()).toEqual(['a runs'])
    await eventually(() => expect(b.fleet.workloads()).toEqual([]))
    await expect(b.run(SPEC)).rejects.toThrow('it may still run on a')
    await expect(hosts.up('a', { drivers: [] })).rejects.toMatchObject({ code: 'ERR_CORE_STORED_WORKLOAD' })

    a = await hosts.up('a', { capacity: { cpuMilli: 1000 } })
    expect(a.workloads()).toMatchObject([{ state: 'running', kind: 'memory', epoch: 1 }])
    expect(a.fleet.nodes()[0]?.free?.cpuMilli).toBe(400)
    await acquainted(a, b)
    await a.drain()
    await a.close()
    await b.end('w')
    await b.run(SPEC)
    await b.close()
    await hosts.host('b').get('w')?.close()
    expect((await hosts.up('b')).workloads()).toMatchObject([{ state: 'ended', reason: expect.stringMatching(/^lost/) }])
  })
})

const QUICK = { members: ['a', 'b'], electionTimeoutMs: 200, heartbeatMs: 20, ownership: { timeoutMs: 500 } }
const PHASES: readonly MigrationPhase[] = ['copying', 'stopped', 'transferring', 'starting']

describe.each<[string, object]>([['without a group', {}], ...(isWhole ? [['in a group', { group: QUICK }] as [string, object]] : [])])(
  '%s',
  (_where, options) => {
    test('whichever node closes in whichever phase of a migration, the workload runs once after its restart', async () => {
      const hosts = new Hosts(options)
      const nodes = { a: await hosts.up('a'), b: await hosts.up('b') }
      await eventually(() => nodes.a.run(SPEC))
      const cuts = PHASES.flatMap((phase) => [true, false].map((isSource) => ({ phase, isSource })))
      // A closing target waits a second for its source in some phases.
      for (const { phase, isSource } of isWhole
        ? cuts
        : cuts.filter((cut) => cut.isSource && ['stopped', 'starting'].includes(cut.phase))) {
        const [from, to] = hosts.copies()[0] === 'a runs' ? (['a', 'b'] as const) : (['b', 'a'] as const)
        const closing = isSource ? from : to
        await acquainted(nodes.a, nodes.b)
        const reached = Promise.withResolvers<void>()
        const seen = new Set<MigrationPhase>()
        const onProgress = (now: MigrationProgress): void => {
          seen.add(now.phase)
          if (now.phase === phase) reached.resolve(void nodes[closing].close())
        }
        const ended = nodes[from].migrate('w', to, { onProgress }).catch(() => undefined)
        await reached.promise
        await nodes[closing].close()
        // The move goes on while other parts of the node close, so it may get as far as its offer.
        if (isSource && !seen.has('transferring')) expect(hosts.copies()).toContain(`${from} runs`)
        nodes[closing] = await hosts.up(closing)
        await ended
        await eventually(() =>
          expect([[stateOn(nodes.a), stateOn(nodes.b)].filter((state) => state === 'running').length, hosts.copies().length]).toEqual([
            1, 1,
          ]),
        )
        expect(hosts.copies()[0]).toMatch(/runs$/)
      }
    })
  },
)

test('in a group, a crash loses the programs of a node, and not the workload that has outlived it', async () => {
  const hosts = new Hosts({ group: QUICK })
  const first = await hosts.up('a')
  const b = await hosts.up('b')
  await eventually(() => first.run(SPEC))
  await first.run(await loadWorkload('kv'), { id: 'program' })
  await first.ownership.create('never started')
  // Without a majority the node cannot record any end, as after a crash.
  await b.close()
  await first.close()
  const a = await hosts.up('a')
  expect(hosts.copies()).toEqual(['a runs'])
  const second = await hosts.up('b')
  const expected = [
    { id: 'never started', state: 'ended' },
    { id: 'program', state: 'ended' },
    { id: 'w', state: 'running' },
  ]
  await eventually(() => expect(a.workloads().toSorted((one, other) => one.id.localeCompare(other.id))).toMatchObject(expected))
  await expect(second.run(SPEC)).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
})
