// The real planner and pace give orders to hosts whose processors are a seeded model, in virtual time.
import { DwcpError } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type Action, type Memo, type ObservedWorkload, type Plan, plan, type StoredSpec } from '../src/index.ts'
import { Pace } from '../src/loop/pace.ts'
import { declaredBy } from '../src/plan/declared.ts'
import { chooseActions } from '../src/plan/intake.ts'
import { memoAfter } from '../src/plan/outcome.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const STEP_MS = 100
const DEMAND = { cpuMilli: 0, memoryBytes: 0 }
const LATER = new DwcpError('ERR_CORE_BUSY', 'later', { retryable: true })

/** Ten nodes that share some cores. An order needs 100 to 200 ms of one. */
class Fleet {
  cores = 100
  nowMs = 0
  /** The nodes whose queues are full, and those whose orders never end. */
  readonly full = new Set<string>()
  readonly hanging = new Set<string>()
  readonly workloads = new Map<string, ObservedWorkload>()
  readonly given: Action[] = []
  readonly #specs = new Map<string, StoredSpec>()
  readonly #random = new SeededRandom(SEED)
  readonly #pace = new Pace({ monotonicMs: () => this.nowMs })
  readonly #memos = new Map<string, Memo>()
  readonly #busy = new Map<string, Action>()
  readonly #orders = new Set<{ leftMs: number; readonly action: Action; readonly end: (error?: unknown) => void }>()
  readonly #nodes = Array.from({ length: 10 }, (_, at) => ({
    id: `n${at}`,
    state: 'alive' as const,
    isVoter: at < 3,
    capacity: { cpuMilli: 1e6, memoryBytes: 2 ** 40 },
    labels: {},
    kinds: ['wasm'],
  }))

  apply(name: string, program: string, count: number): void {
    const revision = (this.#specs.get(name)?.revision ?? 0) + 1
    this.#specs.set(name, { revision, spec: { kind: 'workload', name, program, count, upgradePause: '0s' } })
  }

  having(program: string): number {
    return [...this.workloads.values()].filter(({ report }) => report?.program === program).length
  }

  plan(): Plan {
    const history = { memos: this.#memos, busy: this.#busy, since: new Map(), room: this.#pace.room() }
    return plan([...this.#specs.values()], { nodes: this.#nodes, workloads: this.workloads, mayChangeVoters: true }, history, this.nowMs)
  }

  /** @returns the most orders that were under way at once. */
  run(forMs: number): number {
    const declared = declaredBy([...this.#specs.values()])
    let most = 0
    for (const untilMs = this.nowMs + forMs; this.nowMs < untilMs;) {
      const room = this.#pace.room()
      for (const action of chooseActions(room.total === 0 ? [] : this.plan().actions, { busy: this.#busy, declared, room })) {
        this.given.push(action)
        this.#busy.set(action.subject, action)
        if (action.memo) this.#memos.set(action.subject, action.memo)
        const leftMs = this.#random.chance(0.5) ? 100 : 200
        this.#orders.add({ action, leftMs, end: this.#pace.begin(action.node, action.action) })
      }
      most = Math.max(most, this.#orders.size)
      this.nowMs += STEP_MS
      const working = [...this.#orders].filter(({ action }) => !this.hanging.has(action.node))
      for (const order of working) {
        const { memo, node, subject } = order.action
        const error = this.full.has(node) ? LATER : undefined
        order.leftMs -= STEP_MS * Math.min(1, this.cores / working.length)
        if (order.leftMs > 0 && error === undefined) continue
        const report = { condition: 'running', program: declared.get(subject)?.program, demand: DEMAND } as const
        if (error === undefined) this.workloads.set(subject, { node, epoch: 1, keepers: [node], report })
        if (memo) this.#memos.set(subject, memoAfter(order.action, error, this.nowMs) ?? memo)
        this.#orders.delete(order)
        this.#busy.delete(subject)
        order.end(error)
      }
    }
    return most
  }
}

function running(count: number): Fleet {
  const fleet = new Fleet()
  fleet.apply('w', 'v1', count)
  fleet.run(2500)
  expect(fleet.having('v1')).toBe(count)
  return fleet
}

test('a plan has no more starts than there is room for, and hosts with time to spare soon get four orders each', () => {
  const fleet = new Fleet()
  fleet.apply('w', 'v1', 300)
  const { actions, workloads } = fleet.plan()
  expect([actions.length, workloads.get('w-299')]).toEqual([4, { state: 'starting', why: 'it waits for its turn', node: undefined }])
  expect([fleet.run(2500), fleet.having('v1')]).toEqual([40, 300])
})

test('a release narrows under load, keeps the hosts at work, and widens again afterwards', () => {
  const fleet = running(300)
  fleet.apply('w', 'v2', 300)
  expect(fleet.run(1200)).toBeGreaterThanOrEqual(16)
  fleet.cores = 0.5
  fleet.run(20_000)
  const before = fleet.having('v2')
  expect(fleet.run(6000)).toBeLessThanOrEqual(8)
  expect(fleet.having('v2') - before).toBeGreaterThanOrEqual(14)
  fleet.cores = 100
  expect(fleet.run(4000)).toBeGreaterThanOrEqual(16)
  expect(fleet.having('v2')).toBe(300)
})

test('nodes that answer "later" are asked every 2 s, nothing counts as failed, and each gets its share in the end', () => {
  const fleet = new Fleet()
  fleet.full.add('n3')
  fleet.apply('w', 'v1', 100)
  fleet.run(10_000)
  expect(fleet.having('v1')).toBe(90)
  expect(fleet.given.filter(({ node }) => node === 'n3').length).toBeLessThanOrEqual(20)
  expect(new Set([...fleet.plan().workloads.values()].map(({ state }) => state))).toEqual(new Set(['running', 'starting']))
  fleet.full.clear()
  fleet.run(3500)
  expect([...fleet.workloads.values()].filter(({ node }) => node === 'n3')).toHaveLength(10)
})

test('orders that hang on two nodes do not hold up the others', () => {
  const fleet = new Fleet()
  fleet.hanging.add('n0').add('n1')
  fleet.apply('w', 'v1', 100)
  fleet.run(5000)
  expect(fleet.having('v1')).toBe(80)
})

test('a wide release on busy hosts holds up neither a start nor the release of another program', () => {
  const fleet = running(200)
  fleet.apply('x', 'x1', 3)
  fleet.run(500)
  fleet.cores = 1
  fleet.apply('w', 'v2', 200)
  fleet.run(4000)
  fleet.apply('x', 'x2', 3)
  fleet.apply('y', 'y1', 3)
  fleet.run(8000)
  expect([fleet.having('x2'), fleet.having('y1'), fleet.having('v2') < 100]).toEqual([3, 3, true])
})
