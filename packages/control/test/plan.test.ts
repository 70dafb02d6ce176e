import { DwcpError, encodeEnding } from '@dwcp/interface/internal'
import { createWorld, explore, type SimNode, weather } from '@dwcp/sim'
import { expect, test } from 'vitest'
import {
  type Action,
  type History,
  type Memo,
  type ObservedNode,
  type ObservedWorkload,
  type Peer,
  type PeerOffer,
  type Plan,
  plan,
  type Spec,
  type StoredSpec,
} from '../src/index.ts'
import { memoAfter } from '../src/plan/outcome.ts'

const NOTHING = { cpuMilli: 0, memoryBytes: 0 }
const node = (id: string, more: Partial<ObservedNode> = {}): ObservedNode => ({
  id,
  state: 'alive',
  isVoter: true,
  capacity: { cpuMilli: 1000, memoryBytes: 2 ** 30 },
  labels: {},
  kinds: ['wasm'],
  ...more,
})
const on = (id: string, more: Partial<ObservedWorkload> = {}): ObservedWorkload => ({
  node: id,
  epoch: 1,
  keepers: [id],
  report: { condition: 'running', program: 'v1', demand: NOTHING },
  ...more,
})
const shop = (count: number, cpu: number): Spec<string> => ({ kind: 'workload', name: 'w', program: 'v1', count, demand: { cpu } })
const words = ({ actions }: Plan): readonly string[] => actions.map(({ action, node: id, subject }) => `${action} ${subject} ${id}`)

/** Plans at the time 0, and again after `laterMs`. */
function planAfter(
  laterMs: number,
  specs: Spec<string>[],
  nodes: ObservedNode[],
  workloads: ObservedWorkload[],
  history: Partial<History> = {},
  peers: readonly Peer[] = [],
): Plan {
  const stored = specs.map((spec) => ({ spec, revision: 1 }))
  const observed = { nodes, workloads: new Map(workloads.map((one, index) => [`w-${index}`, one])), peers, mayChangeVoters: true }
  const given = { memos: new Map(), busy: new Map(), since: new Map(), ...history }
  return plan(stored, observed, { ...given, since: plan(stored, observed, given, 0).since }, laterMs)
}

test('workloads spread over the nodes that may take them, and the rest say for each node why not', () => {
  const nodes = [node('a'), node('b'), node('c', { isDraining: true }), node('d', { isUntrusted: true }), node('e', { kinds: [] })]
  const made = planAfter(0, [shop(4, 0.4), { kind: 'node', name: 'b', reserved: { cpu: 0.5 } }], nodes, [])
  expect(words(made)).toEqual(['start w-0 a', 'start w-1 b', 'start w-2 a'])
  expect(made.nodesFor('w-3')).toEqual({
    a: 'it has too little room: the workload would bring it to 1.2 of 1 cores',
    b: 'it has too little room: the workload would bring it to 0.8 of 0.5 cores',
    c: 'it is draining',
    d: 'it is not in the trusted domain',
    e: 'its version takes no declared workloads',
  })
})

test('no node is tried for a machine whose tenant lacks its bridge, and one that runs stays', () => {
  const nodes = ['a', 'b'].map((id) => node(id, { kinds: ['qemu'], bridges: ['br0'] }))
  const REFUSED = 'the spec of the tenant acme has no br0 in "bridges"'
  const planFor = (machine: object, bridges: string[], seen: ObservedWorkload[] = []): Plan => {
    const specs: Spec<string>[] = [
      { kind: 'tenant', name: 'acme', bridges },
      { kind: 'workload', name: 'acme/db', ...machine },
    ]
    const observed = { nodes, workloads: new Map(seen.map((one) => ['acme/db', one])), mayChangeVoters: true }
    return plan(
      specs.map((spec) => ({ spec, revision: 1 })),
      observed,
      { memos: new Map(), busy: new Map(), since: new Map() },
      0,
    )
  }
  const inline = { diskImage: 'sha256:0', bridge: 'br0' }
  expect(words(planFor(inline, ['br0']))).toEqual(['start acme/db a'])
  expect(planFor(inline, []).nodesFor('acme/db')).toEqual({ a: REFUSED, b: REFUSED })
  const running = planFor({ machine: 'db' }, [], [on('a', { report: { condition: 'running', bridge: 'br0', demand: NOTHING } })])
  expect([words(running), running.nodesFor('acme/db')]).toEqual([[], { a: 'it has the workload', b: REFUSED }])
})

test('rented machines are filled last and one by one, and never get a vote', () => {
  const rented = ['r1', 'r2'].map((id) => node(id, { isVoter: false, labels: { 'dwcp.pool': 'burst' } }))
  expect(words(planAfter(0, [shop(4, 0.4)], [node('a'), ...rented], []))).toEqual([
    'start w-0 a',
    'start w-1 a',
    'start w-2 r1',
    'start w-3 r1',
  ])
  const voters = [node('a'), node('b'), node('c', { state: 'gone' })]
  const specs: Spec<string>[] = [{ kind: 'node', name: 'c', replaceAfter: '1s' }]
  expect(words(planAfter(1000, specs, [...voters, ...rented], []))).toEqual([])
  expect(words(planAfter(1000, specs, [...voters, ...rented, node('z', { isVoter: false })], []))).toEqual(['replace c z'])
})

test('a spot machine gets a durable workload only while another kind of node keeps a copy', () => {
  const spot = (id: string): ObservedNode => node(id, { isVoter: false, labels: { 'dwcp.pool': 'burst', 'dwcp.spot': 'true' } })
  const small = node('a', { capacity: { cpuMilli: 1, memoryBytes: 2 ** 30 } })
  const started = (more: object, nodes: ObservedNode[]): readonly string[] => words(planAfter(0, [{ ...shop(1, 0.5), ...more }], nodes, []))
  expect(started({}, [small, spot('s')])).toEqual([])
  expect(started({ durable: false }, [small, spot('s')])).toEqual(['start w-0 s'])
  expect(started({ replicas: 1 }, [small, spot('s')])).toEqual(['start w-0 s'])
  expect(started({ replicas: 1, nodeLabels: { 'dwcp.pool': 'burst' } }, [small, spot('s'), spot('t')])).toEqual([])
  expect(words(planAfter(5000, [shop(1, 0.5)], [node('b'), spot('s')], [on('s')]))).toEqual(['move w-0 b'])
  const spec = Object.assign(shop(1, 0.5), { replicas: 1 })
  const replicated = (more: object): readonly string[] => words(planAfter(5000, [spec], [small, node('b'), spot('s')], [on('s', more)]))
  expect([replicated({}), replicated({ tooOld: ['a', 'b'] })]).toEqual([[], ['move w-0 b']])
})

test('a node that refuses a start is left out for a while, which grows', () => {
  const [first] = planAfter(0, [shop(1, 0)], [node('a'), node('b')], []).actions as [Action]
  const once = memoAfter(first, new Error('no definition'), 0) as Memo
  expect(words(planAfter(0, [shop(1, 0)], [node('a'), node('b')], [], { memos: new Map([['w-0', once]]) }))).toEqual(['start w-0 b'])
  const memos = new Map([['w-0', memoAfter({ ...first, memo: once }, new Error('no definition'), 0) as Memo]])
  expect(planAfter(1999, [shop(1, 0)], [node('a')], [], { memos }).workloads.get('w-0')?.why).toContain('a: no definition')
  expect(words(planAfter(2000, [shop(1, 0)], [node('a')], [], { memos }))).toEqual(['start w-0 a'])
})

test('a program that one node cannot run goes to the next, and is given up when all have refused it', () => {
  const planWith = (memo?: Memo): Plan =>
    planAfter(0, [shop(1, 0)], [node('a'), node('b')], [], { memos: new Map(memo && [['w-0', memo]]) })
  const refuse = ({ actions: [action] }: Plan): Memo | undefined =>
    action && memoAfter(action, new DwcpError('ERR_MIGRATION_UNSUPPORTED', 'too new'), 0)
  const second = planWith(refuse(planWith()))
  expect(words(second)).toEqual(['start w-0 b'])
  expect(planWith(refuse(second)).actions).toMatchObject([{ action: 'give up', memo: { gaveUp: 'it cannot start: too new' } }])
})

test('a full node beside an empty one is relieved, after a moment, by two moves at a time', () => {
  const five = Array.from({ length: 5 }, () => on('a'))
  const nodes = [node('a'), node('b'), node('c'), node('d')]
  expect(words(planAfter(4999, [shop(5, 0.25)], nodes, five))).toEqual([])
  expect(words(planAfter(5000, [shop(5, 0.25)], nodes, five))).toEqual(['move w-0 b'])
  expect(words(planAfter(5000, [shop(5, 0.5)], nodes, five))).toEqual(['move w-0 b', 'move w-1 c'])
  const memos = new Map([['w-0', { revision: 0, movedMs: 0 }]])
  expect(words(planAfter(599_999, [shop(5, 0.25)], nodes, five, { memos }))).toEqual(['move w-1 b'])
  // A move leaves a margin on its target, unless the workload is alone there.
  expect(words(planAfter(5000, [shop(5, 0.48)], nodes.slice(0, 2), [...five.slice(1), on('b')]))).toEqual([])
  expect(words(planAfter(5000, [shop(2, 0.95)], nodes, five.slice(3)))).toEqual(['move w-0 b'])
})

test('while a third of the nodes is missing, only the moves go on that a drain needs', () => {
  const nodes = [node('a'), node('b'), node('c', { state: 'suspect' })]
  expect(words(planAfter(5000, [shop(2, 0.6)], nodes, [on('a'), on('a')]))).toEqual([])
  expect(words(planAfter(0, [shop(1, 0.6), { kind: 'node', name: 'a', drain: true }], nodes, [on('a'), on('a')]))).toEqual(['move w-0 b'])
})

test('workloads are not spread while one is healing, unless that has lasted five minutes', () => {
  const movesAfter = (laterMs: number, last: ObservedWorkload) =>
    words(planAfter(laterMs, [shop(3, 0.1)], [node('a'), node('b')], [on('a'), on('a'), last]))
  expect(movesAfter(10_000, on('a'))).toEqual(['move w-0 b'])
  const report = { condition: 'short of copies', program: 'v1', demand: NOTHING } as const
  for (const healing of [on('a', { report }), on('a', { report: undefined, whySlow: 'it is recovering' })]) {
    expect(movesAfter(299_999, healing)).toEqual([])
    expect(movesAfter(300_000, healing)).toEqual(['move w-0 b'])
  }
})

test('a failed workload gets the new program instead of a revival', () => {
  const failed = on('a', { report: { condition: 'failed', program: 'v0', trap: 'unreachable', demand: NOTHING } })
  expect(words(planAfter(0, [shop(2, 0)], [node('a')], [failed, failed]))).toEqual(['upgrade w-0 a', 'revive w-1 a'])
})

test('the first shard ends last, and a workload that was lost with its node has not failed', () => {
  const planOf = (
    stored: StoredSpec,
    workloads: Record<string, ObservedWorkload>,
    memos: History['memos'] = new Map(),
  ): readonly string[] =>
    words(
      plan(
        [stored],
        { nodes: [node('a')], workloads: new Map(Object.entries(workloads)), mayChangeVoters: true },
        { memos, busy: new Map(), since: new Map() },
        0,
      ),
    )
  const stored = { spec: { kind: 'workload', name: 'w', program: 'v1' }, revision: 1 } as const
  expect(planOf({ ...stored, spec: { ...stored.spec, shards: 2 }, isDeleted: true }, { w: on('a'), 'w~1': on('a') })).toEqual(['end w~1 a'])
  const memos = new Map([['w', { revision: 1, epoch: 0, attempts: 5, attemptedMs: 0 }]])
  const ends = ['"b" was declared dead by "a"', 'lost: the process that ran it ended', 'failed: unreachable']
  expect(ends.flatMap((ended) => planOf(stored, { w: on('b', { ended }) }, memos))).toEqual(['start w a', 'start w a', 'give up w b'])
  // An operator's reason neither finishes a workload nor counts as its failure.
  for (const reason of ['finished', 'failed: by hand', 'for a test'])
    expect(planOf(stored, { w: on('b', { ended: encodeEnding('ordered', reason) }) }, memos)).toEqual(['start w a'])
})

test('a voter is replaced only when its spec allows it and it has been gone for that long', () => {
  const nodes = [node('a'), node('b', { state: 'gone' }), node('c', { isVoter: false })]
  const allowed: Spec<string> = { kind: 'node', name: 'b', replaceAfter: '10min' }
  expect([599_999, 600_000].map((ms) => words(planAfter(ms, [allowed], nodes, [])))).toEqual([[], ['replace b c']])
  expect(words(planAfter(1e9, [{ kind: 'node', name: 'b' }], nodes, []))).toEqual([])
})

test('a hidden learner gets the vote only if no other can', () => {
  const nodes = [node('a'), node('b', { state: 'gone' }), node('c', { isVoter: false, isHidden: true })]
  const specs: Spec<string>[] = [{ kind: 'node', name: 'b', replaceAfter: '1s' }]
  expect(words(planAfter(1000, specs, nodes, []))).toEqual(['replace b c'])
  expect(words(planAfter(1000, specs, [...nodes, node('d', { isVoter: false })], []))).toEqual(['replace b d'])
})

type Message =
  | { readonly kind: 'report'; readonly copies: ReadonlyMap<string, Copy> }
  | { readonly kind: 'order'; readonly action: Action; readonly epoch: number | undefined; readonly program: string }
  | { readonly kind: 'done'; readonly action: Action }

interface Copy {
  readonly epoch: number
  readonly program: string
}

const HOSTS = ['a', 'b', 'c', 'd']
const JOBS = 8

/**
 * The loop and its hosts crash, pause and lose each other. `grants`, `memos` and the specs stand for the group's log, and `copies` is what
 * really runs. The loop hears of that only by messages, and a host that is silent runs on. A crash ends the copies of a host.
 */
function simulate(seed: number): void {
  const world = createWorld<Message>({ seed, ...weather(seed), tickMs: 250 })
  const copies = new Map(HOSTS.map((id) => [id, new Map<string, Copy>()]))
  const grants = new Map<string, Pick<ObservedWorkload, 'node' | 'epoch' | 'ended'>>()
  const memos = new Map<string, Memo>()
  const job = (program: string, revision: number): StoredSpec => ({
    spec: { ...shop(JOBS, 0.2), program, durable: false } as Spec<string>,
    revision,
  })
  let specs = [job('v1', 1)]
  const holders = (name: string): readonly string[] => HOSTS.filter((id) => copies.get(id)?.has(name))

  function carryOut(host: string, { action, epoch, program }: Extract<Message, { kind: 'order' }>): void {
    const name = action.subject
    const grant = grants.get(action.subject)
    const copy = copies.get(host)?.get(name)
    if (epoch !== grant?.epoch || (action.action !== 'start' && copy === undefined)) return
    if (action.action === 'upgrade' && copy) return void copies.get(host)?.set(name, { ...copy, program })
    if (action.action === 'move') copies.get(host)?.delete(name)
    const next = (epoch ?? 0) + 1
    grants.set(name, { node: action.node, epoch: next })
    copies.get(action.node)?.set(name, { epoch: next, program: copy?.program ?? program })
    if (holders(name).length > 1) throw new Error(`${name} runs on ${holders(name).join(' and ')}`)
  }

  for (const id of HOSTS)
    world.add(id, (host) => {
      for (const [name, grant] of grants) if (grant.node === id) grants.set(name, { ...grant, ended: 'lost: its node was killed' })
      copies.get(id)?.clear()
      return {
        tick: () => host.send('loop', { kind: 'report', copies: new Map(copies.get(id)) }),
        receive(_from, message) {
          if (message.kind !== 'order') return
          carryOut(id, message)
          host.send('loop', { kind: 'done', action: message.action })
        },
      }
    })

  let latest: Plan | undefined
  world.add('loop', (loop: SimNode<Message, never, Record<string, never>>) => {
    const heard = new Map<string, { readonly atMs: number; readonly copies: ReadonlyMap<string, Copy> }>()
    const busy = new Map<string, Action>()
    let since: History['since'] = new Map()
    const settle = (action: Action, error?: Error): void => {
      if (busy.get(action.subject) !== action) return
      busy.delete(action.subject)
      const memo = memoAfter(action, error, loop.clock.nowMs())
      if (memo) memos.set(action.subject, memo)
    }
    return {
      receive(from, message) {
        if (message.kind === 'report') heard.set(from, { atMs: world.nowMs, copies: message.copies })
        if (message.kind === 'done') settle(message.action)
      },
      tick() {
        const isHeard = (id: string): boolean => world.nowMs - (heard.get(id)?.atMs ?? -1e9) < 600
        const nodes = HOSTS.map((id) => node(id, { state: isHeard(id) ? 'alive' : 'gone' }))
        const workloads = new Map<string, ObservedWorkload>([['by hand', on('a')]])
        for (const [name, grant] of grants) {
          const copy = isHeard(grant.node) ? heard.get(grant.node)?.copies.get(name) : undefined
          workloads.set(name, {
            ...grant,
            keepers: [],
            report: copy?.epoch === grant.epoch ? { condition: 'running', program: copy.program, demand: NOTHING } : undefined,
          })
        }
        latest = plan(specs, { nodes, workloads, mayChangeVoters: true }, { busy, memos, since }, loop.clock.nowMs())
        since = latest.since
        for (const action of latest.actions) {
          const { subject } = action
          if (subject === 'by hand' || !['start', 'move', 'upgrade'].includes(action.action)) throw new Error(`${action.action} ${subject}`)
          if (action.memo) memos.set(subject, action.memo)
          busy.set(subject, action)
          const grant = grants.get(subject)
          const { spec } = specs[0] ?? job('', 0)
          const order = { kind: 'order', action, epoch: grant?.epoch, program: (spec.kind === 'workload' && spec.program) || '' } as const
          loop.send(action.action === 'start' ? action.node : (grant?.node ?? ''), order)
          loop.after(1000, () => settle(action, Object.assign(new Error('no answer'), { code: 'ERR_CORE_NO_ANSWER' })))
        }
        const count = (kind: string): number => [...busy.values()].filter(({ action }) => action === kind).length
        if (count('move') > 2 || count('upgrade') > 1) throw new Error(`${count('move')} moves and ${count('upgrade')} upgrades at once`)
      },
    }
  })

  world.run({ forMs: 15_000 })
  specs = [job('v2', 2), { spec: { kind: 'node', name: 'a', drain: true }, revision: 3 }]
  world.run({ forMs: 15_000 })
  world.calm()
  const isDone = (): boolean =>
    HOSTS.slice(1)
      .flatMap((id) => [...(copies.get(id)?.values() ?? [])])
      .filter(({ program }) => program === 'v2').length === JOBS
  world.run({ forMs: 400_000, until: isDone })
  if (!isDone()) throw new Error(`the loop has not settled: ${JSON.stringify([...(latest?.workloads ?? [])])}`)
}

test('under crashes and partitions no second copy runs, the limits hold, and afterwards all runs as declared', { timeout: 300_000 }, () => {
  const from = 1 + 1000 * (Number(process.env['DWCP_SEED'] ?? 0) % 1000)
  expect(explore({ run: simulate, from, seeds: process.env['DWCP_WHOLE'] === '1' ? 1000 : 25 }).failure).toBeUndefined()
})

const peer = (name: string, offer: Partial<PeerOffer> = {}, isLinked = true): Peer => ({
  spec: { kind: 'peer', name, authority: '', nodes: {} },
  isLinked,
  why: '',
  offer: {
    revision: 1,
    room: [{ cpuMilli: 1000, memoryBytes: 2 ** 30, jurisdiction: 'eu' }],
    admits: [{ quota: {} }],
    exported: 0,
    ...offer,
  },
})

test('a workload goes to a peer that its spec allows when no node can take it, and only one at a time', () => {
  const spec = { ...shop(2, 0.4), peers: ['paris'] }
  const drained: Spec<string> = { kind: 'node', name: 'a', drain: true }
  const after = (laterMs: number, specs: Spec<string>[], nodes = [node('a')], history = {}): readonly string[] =>
    words(planAfter(laterMs, specs, nodes, [on('a'), on('a')], history, [peer('paris')]))
  expect(after(4000, [spec, drained])).toEqual([])
  expect(after(5000, [spec, drained])).toEqual(['move w-0 cluster:paris'])
  expect(after(5000, [shop(2, 0.4), drained])).toEqual([])
  expect(after(5000, [spec, drained], [node('a'), node('b')])).toEqual(['move w-0 b', 'move w-1 b'])
  const third = { ...shop(3, 0.4), peers: ['paris'] }
  expect(after(5000, [third])).toEqual(['move w-0 cluster:paris'])
  const busy = new Map([['w-0', { action: 'move', subject: 'w-0', node: 'cluster:paris', why: '' }]])
  expect(after(5000, [third], [node('a')], { busy })).toEqual([])
})

test('each peer that cannot take a workload says why', () => {
  const peers = [
    peer('away', {}, false),
    peer('closed', { admits: [{ tenant: 'shop', quota: {} }] }),
    peer('tight', { admits: [{ quota: { cpu: 0.1 } }] }),
    peer('full', { room: [{ cpuMilli: 100, memoryBytes: 2 ** 30, jurisdiction: 'eu' }] }),
    peer('abroad', { room: [{ cpuMilli: 1000, memoryBytes: 2 ** 30, jurisdiction: 'us' }] }),
  ]
  const spec = { ...shop(1, 0.4), jurisdictions: ['eu'], peers: peers.map((one) => one.spec.name) }
  const made = planAfter(5000, [spec], [node('a')], [on('a')], {}, peers)
  expect(words(made)).toEqual([])
  expect(made.nodesFor('w-0')).toMatchObject({
    'cluster:away': 'it is not linked',
    'cluster:closed': 'it gives this cluster no quota for workloads without a tenant',
    'cluster:tight': 'the workload alone would pass its quota of 0.1 cores (it would have 0.4)',
    'cluster:full': 'it has too little room',
    'cluster:abroad': 'it is in us, and w-0 must stay in eu',
  })
})

test('a workload that answers nothing, or has no state, says so and names the cause', () => {
  const reportOf = (workloads: ObservedWorkload[], more = {}, nodes = [node('a')]): unknown =>
    planAfter(0, [{ ...shop(1, 0), ...more }], nodes, workloads).workloads.get('w-0')
  const whyDown = 'w-0 is down: a newer copy may be on b'
  for (const stopped of [false, true])
    expect(reportOf([on('a', { report: undefined, whyDown })], { stopped })).toMatchObject({ state: 'failed', why: whyDown })
  expect(reportOf([on('a', { report: undefined, whySlow: 'it is slow' })])).toMatchObject({ state: 'degraded', why: 'it is slow' })
  const report = { condition: 'held up', reason: 'it answers nothing', program: 'v1', demand: NOTHING } as const
  expect(reportOf([on('a', { report })])).toMatchObject({ state: 'degraded', why: 'it is held up: it answers nothing' })
  const alone = [node('a'), node('b', { state: 'gone' }), node('c', { state: 'gone' })]
  expect(reportOf([on('b', { keepers: ['b', 'a'] })], {}, alone)).toMatchObject({ why: expect.stringContaining('down until the group') })
  expect(reportOf([on('a', { ended: 'it was ended' })], { stopped: true })).toMatchObject({ why: expect.stringContaining('start empty') })
})
