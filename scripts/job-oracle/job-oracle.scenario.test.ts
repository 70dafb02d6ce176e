// Lets examples/orchestrator empty and refill a host while it, its proxy or a node is killed or frozen, and holds each job against the moves
// that the nodes have really made. DWCP_JOB_FAULTS is the number of faults, DWCP_SEED draws them, and DWCP_JOB_PLANT plants a bug.
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import type { FleetJob } from '../../packages/client/src/index.ts'
import { openChance } from '../../packages/dwcp/test/chance.ts'
import { NGINX, NODES, Stage, type Step, WAIT } from './stage.ts'

const FAULTS = Number(process.env['DWCP_JOB_FAULTS'] ?? 5)
const HOST = 'east'
const PROGRAMS = { db: { replicas: 1 }, mail: { replicas: 1 }, queue: { replicas: 1 }, cache: false } as const
/** A node that is `gone` or `frozen` stays so until the others have ended its moves. Any other is started again at once. */
const FIRST_FAULTS = ['orchestrator', 'proxy', 'source', 'target', 'source gone'] as const
const LATER_FAULTS = [...FIRST_FAULTS, 'orchestrator', 'orchestrator', 'proxy', 'proxy', 'source', 'bystander', 'source frozen'] as const

type Fault = (typeof LATER_FAULTS)[number]
type Outage = { readonly node: string; readonly atMs: number }

/** The outcomes that nodes have told. Each job has one, and only an interruption may give way. */
class Outcomes {
  readonly jobs = new Map<string, FleetJob>()

  async read(stage: Stage, node: string): Promise<readonly FleetJob[]> {
    const jobs = (await stage.client(node).jobs.list({ limit: 10_000 })).filter(({ operation }) => operation !== undefined)
    for (const job of jobs.filter(({ state }) => state !== 'running')) {
      const { state = 'interrupted' } = this.jobs.get(job.id) ?? {}
      if (state !== 'interrupted') expect(job.state, `${node} tells another outcome of ${JSON.stringify(job)}`).toBe(state)
      this.jobs.set(job.id, job)
    }
    return jobs
  }

  /** Waits until no job runs, and all nodes tell the same of each. */
  async settle(stage: Stage): Promise<void> {
    for (const deadlineMs = Date.now() + WAIT.timeout; ; await sleep(WAIT.interval)) {
      const lists = await Promise.all(NODES.map((node) => this.read(stage, node)))
      const told = lists.map((jobs) =>
        jobs
          .map(({ id, state }) => `${id} ${state}`)
          .toSorted()
          .join(),
      )
      if (new Set(told).size === 1 && !told[0]?.includes('running')) return
      expect(Date.now(), JSON.stringify(lists.flat().filter(({ state }) => state === 'running'))).toBeLessThan(deadlineMs)
    }
  }

  /** Gives each arrival to a job that says so, and finds the arrivals and the successes that are left over. */
  check(steps: readonly Step[], outages: readonly Outage[]): void {
    const jobs = [...this.jobs.values()]
    const doubled = [...Map.groupBy(jobs, ({ key }) => key).values()].filter((same) => same.length > 1)
    expect(doubled, 'an order was carried out twice').toEqual([])
    const arrivals = new Set(steps.filter(({ event }) => event === 'arrival'))
    const isDuring = ({ startedMs, endedMs = 0 }: FleetJob, atMs: number): boolean => startedMs <= atMs && atMs <= endedMs
    const take = (job: FleetJob, workload: string | undefined, to?: string): boolean => {
      const isOwn = (one: Step): boolean => one.workload === workload && one.from === job.node && one.to === (to ?? one.to)
      // A target that is frozen or killed may own the workload, and run it only after the end of the job or never.
      const wasHit = (node = to): boolean => outages.some((one) => one.node === node && isDuring(job, one.atMs))
      const found = [...arrivals].find((one) => isOwn(one) && isDuring(job, one.atMs))
      return found === undefined ? wasHit() : arrivals.delete(found)
    }
    for (const job of jobs.filter(({ state }) => state === 'succeeded')) {
      const moves = job.operation === 'drain' ? job.result?.moved : job.operation === 'fleet-migrate' && job.result ? [job.result] : []
      for (const { to, workload } of moves ?? [])
        expect(take(job, workload, to), `nothing has arrived for ${JSON.stringify(job)}`).toBe(true)
    }
    // A move that fails as lost says that its target has taken the workload over, and has died with it.
    const mayHaveMoved = ({ error, kind, state }: FleetJob): boolean =>
      state === 'interrupted' || error?.code === 'ERR_MIGRATION_LOST' || (kind === 'drain' && state === 'cancelled')
    for (const job of jobs.filter(mayHaveMoved))
      for (const workload of job.kind === 'drain' ? Object.keys(PROGRAMS) : [job.workload]) take(job, workload)
    const about = (step: Step) => ({ step, jobs: jobs.filter((job) => isDuring(job, step.atMs)) })
    expect([...arrivals].map(about), 'a workload has moved, and no job says so').toEqual([])
  }
}

/** Resolves at the next such step of a move, after it has sent the signal. */
function strikeAt(stage: Stage, { event, delayMs, fault }: { event: Step['event']; delayMs: number; fault: Fault }) {
  const struck = Promise.withResolvers<string>()
  const onStep = (step: Step): void => {
    if (step.event !== event) return
    stage.off('step', onStep)
    const roles: Record<string, string | undefined> = {
      source: step.from,
      target: step.to,
      bystander: NODES.find((one) => one !== step.from && one !== step.to),
    }
    const victim = roles[fault.split(' ')[0] ?? ''] ?? fault
    const strike = (): void => {
      stage.runs.get(victim)?.child.kill(fault.endsWith('frozen') ? 'SIGSTOP' : 'SIGKILL')
      struck.resolve(victim)
    }
    if (delayMs === 0) strike()
    else setTimeout(strike, delayMs)
  }
  stage.on('step', onStep)
  return { struck: struck.promise, disarm: (): boolean => stage.listeners('step').includes(onStep) && Boolean(stage.off('step', onStep)) }
}

test.runIf(existsSync(NGINX) || process.env['CI'] === 'true')(
  `through ${FAULTS} faults no order is carried out twice, and each job has one true outcome`,
  { timeout: 180_000 + FAULTS * 30_000 },
  async () => {
    const chance = openChance()
    await using stage = new Stage()
    await stage.open({ hasGroup: true, holdMs: 30 })
    await stage.start('proxy')
    const outcomes = new Outcomes()
    const outages: Outage[] = []
    const faults: Fault[] = []
    const fleet = stage.client('north')
    const draws = [chance.deck<Fault>(FIRST_FAULTS), chance.deck<Fault>(LATER_FAULTS)] as const
    let resumed = 0

    async function mend(fault: Fault, victim: string): Promise<void> {
      const { child, ended } = stage.runs.get(victim) ?? {}
      if (NODES.includes(victim)) outages.push({ node: victim, atMs: Date.now() })
      const other = NODES.find((node) => node !== victim) ?? ''
      const isOpen = ({ node, state }: FleetJob): boolean => node === victim && state === 'running'
      if (fault.includes(' ')) await vi.waitUntil(async () => !(await outcomes.read(stage, other)).some(isOpen), { ...WAIT, interval: 500 })
      if (fault.endsWith('frozen')) child?.kill('SIGCONT')
      else if (victim !== 'orchestrator') await ended?.then(() => stage.start(victim))
    }

    /** Starts the orchestrator again until it has done its work, with a fault in each start for as long as any are left. */
    async function complete(command: string): Promise<void> {
      for (let failures = 0; ;) {
        const run = stage.orchestrate(command, HOST)
        let isOver = false
        void run.ended.then(() => (isOver = true))
        const before = faults.length
        while (!isOver && faults.length < FAULTS) {
          const fault = draws[faults.length < FIRST_FAULTS.length ? 0 : 1]()
          const event = chance.pick(['start', 'arrival'] as const)
          const { struck, disarm } = strikeAt(stage, { fault, event, delayMs: event === 'start' ? Math.floor(150 * chance.fraction()) : 0 })
          await Promise.race([struck, run.ended])
          if (disarm()) break
          faults.push(fault)
          await mend(fault, await struck)
          if (fault === 'orchestrator') await run.ended
        }
        const status = await run.ended
        if (process.env['DWCP_JOB_LOG']) console.log(new Date().toISOString(), command, faults.slice(before), status, run.printed)
        if (command === 'empty') expect(run.printed).not.toMatch(/^(db|mail|queue|cache): .*The call may have been carried out/m)
        for (const [, state, id = ''] of run.printed.matchAll(/from an earlier start has ended: (\w+) \(job (\S+)\)/g)) {
          resumed++
          if (state !== 'interrupted') expect((await fleet.jobs.get(id).info()).state).toBe(state)
        }
        if (status === 0) return
        if (faults.length === before) expect(++failures, run.printed).toBeLessThan(10)
        if (status !== null) await stage.untilWhole()
      }
    }

    const placesOf = async (): Promise<readonly string[]> => (await fleet.workloads.list()).map(({ node }) => node)
    try {
      for (let round = 0; faults.length < FAULTS; round++) {
        const present = (await fleet.workloads.list()).map(({ id }) => id)
        for (const [name, durable] of Object.entries(PROGRAMS))
          if (round === 0 || (!durable && !present.includes(name))) await fleet.programs.create({ name, program: 'kv', durable, on: HOST })
        for (const command of ['empty', 'refill']) {
          const before = outages.length
          await complete(command)
          await outcomes.settle(stage)
          outcomes.check(stage.steps, outages)
          // A failover may undo a move that has succeeded.
          if (command === 'empty' && outages.length === before) await expect.poll(placesOf, WAIT).not.toContain(HOST)
        }
      }
      const durable = ['db', 'mail', 'queue'].map((id) =>
        expect.objectContaining({ id, status: expect.stringMatching(/running|sleeping|degraded/) }),
      )
      await expect.poll(() => fleet.workloads.list(), WAIT).toEqual(expect.arrayContaining(durable))
    } finally {
      const count = (names: readonly string[]) =>
        Object.fromEntries([...Map.groupBy(names, String)].map(([name, all]) => [name, all.length]))
      const ends = [...outcomes.jobs.values()].map(
        ({ kind, state, result }) => `${kind} ${state}${Object(result).isUnmeasured ? ' by its target' : ''}`,
      )
      console.log(`DWCP_SEED=${chance.seed}: ${JSON.stringify({ faults: count(faults), jobs: count(ends), resumed })}`)
    }
  },
)

test('without a group, other nodes tell the true end of a move whose source was killed, and the loss of its other workload', {
  timeout: 300_000,
}, async () => {
  await using stage = new Stage()
  await stage.open({ hasGroup: false, holdMs: 1000 })
  const east = stage.client('east')
  const north = stage.client('north')
  for (const [name, event, state] of [
    ['early', 'start', 'failed'],
    ['late', 'arrival', 'succeeded'],
  ] as const) {
    for (const each of [name, `${name}-idle`]) await east.programs.create({ name: each, program: 'kv', on: 'east' })
    // Only a node that has heard of a workload by gossip can tell its loss. `waitFor` would ask the owner.
    await expect.poll(() => north.workloads.list(), WAIT).toContainEqual(expect.objectContaining({ id: `${name}-idle` }))
    const { struck } = strikeAt(stage, { fault: 'source', event, delayMs: 0 })
    const moved = north.workloads.get(name).migrate('west', { key: name, exceedDowntime: true })
    await struck
    const expected = state === 'failed' ? { code: 'ERR_CORE_INTERRUPTED', retryable: true } : { to: 'west', isUnmeasured: true }
    expect(await moved.catch((error: unknown) => error)).toMatchObject(expected)
    const losses = (): Promise<readonly FleetJob[]> => north.jobs.list({ kind: 'loss', workload: `${name}-idle` })
    await expect.poll(losses, WAIT).toMatchObject([{ state: 'interrupted', node: 'east' }])
    await stage.start('east')
    await stage.untilWhole()
    await expect.poll(losses, WAIT).toMatchObject([{ state: 'failed', error: { code: 'ERR_CORE_WORKLOAD_LOST' } }])
    const { id } = await east.jobs.get({ key: name }).info()
    const waited = stage.command('east', 'jobs', 'wait', id)
    expect([await waited.ended, waited.printed]).toEqual([
      state === 'failed' ? 1 : 0,
      expect.stringMatching(`${id} +move +${name} +east +${state}`),
    ])
  }
  for (const [name, state] of [
    ['SIGHUP', 'succeeded'],
    ['SIGINT', 'cancelled'],
  ] as const) {
    await east.programs.create({ name, program: 'kv', on: 'east' })
    const { child, ended } = stage.command('east', 'migrate', name, '--to', 'west', '--exceed-downtime')
    stage.once('step', () => child.kill(name))
    await ended
    await expect.poll(() => north.jobs.list({ workload: name }), WAIT).toMatchObject([{ state }])
  }
  const listed = stage.command('west', 'jobs', '--kind', 'move')
  expect([await listed.ended, listed.printed]).toEqual([
    0,
    expect.stringMatching(/late .* from east to west\n.* early .*has not moved early\n$/),
  ])
})

test('a drain whose node dies is interrupted, and its failover and its loss are recorded', { timeout: 300_000 }, async () => {
  await using stage = new Stage()
  await stage.open({ hasGroup: true, holdMs: 1000 })
  const north = stage.client('north')
  for (const name of ['db', 'cache'] as const) {
    const program = await north.programs.create({ name, program: 'kv', durable: PROGRAMS[name], on: HOST })
    await program.waitFor('running')
  }
  strikeAt(stage, { fault: 'source', event: 'start', delayMs: 0 })
  await expect(north.nodes.get(HOST).drain()).rejects.toMatchObject({ code: 'ERR_CORE_INTERRUPTED', retryable: false })
  await north.call('group.bury', { node: HOST, force: true })
  const byKind = async () => (await stage.client('west').jobs.list()).toSorted((one, other) => one.kind.localeCompare(other.kind))
  await expect.poll(byKind, WAIT).toMatchObject([
    { kind: 'drain', node: HOST, state: 'interrupted' },
    { kind: 'failover', workload: 'db', args: { from: HOST } },
    { kind: 'loss', workload: 'cache', state: 'failed' },
  ])
})
