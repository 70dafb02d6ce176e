// What a run demands of the fleet, beside the answers that each workload's ledger judges.

import type { Caller } from './application.js'
import { expectTrueTimes } from './clock-checks.js'
import { expectTree } from './feeders.js'
import { storedCount } from './machine-driver.js'
import { whyNotAtRest } from './moves.js'
import type { NodeHost, NodeView } from './node-host.js'
import { UNDAMAGED } from './promises.js'
import type { Run, Scene } from './run-state.js'

/** The times that a run holds the product to, in virtual milliseconds. */
const LIMITS = {
  /** From the end of the faults until each command has ended, and from then until all is healthy. */
  healthyMs: 120_000,
  /** How long a fleet that has become healthy must stay so at the end of a run, without an election or a failover. */
  calmMs: 15_000,
  /** From the end of a split until a fleet is healthy without the hosts that are off. */
  healedMs: 180_000,
  /** Until a workload with a replica answers although one host stays faulty: the 30 s for which a verdict may be put off, and 5 s. */
  failoverMs: 35_000,
  /** Until a healthy fleet reports no problem: the minute after which a snapshot that had no space is tried again, and 5 s. */
  problemMs: 65_000,
  /** Until `dwcp fleet --check` fails for a workload that does not answer. */
  statusMs: 60_000,
} as const

/** When the members are asked about a workload that is silent, as shares of `statusMs`. */
const STATUS_SAMPLES = [0.3, 0.5, 0.75, 1]
/** How many silent callers are followed at a time. */
const WATCHED_MAX = 8

/** The checks that a schedule can name as a step. */
export const CHECKS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  settle: ({ run }) => settle(run),
  /** Unlike `settle`, it lets the faults go on. */
  'expect health': ({ run }) => expectHealth(run),
  'expect answers': ({ run }) => expectAnswers(run),
  'expect calm': ({ run }) => expectCalm(run),
  'expect a problem': ({ run, step: { says = '' } }) => expectProblem(run, says),
  /** After a restart or a failover, the workload runs again while most others still wait. */
  async 'expect it early'({ fleet, run, workload }) {
    await fleet.until(`${workload?.id} runs`, LIMITS.failoverMs, () => workload?.owners().length === 0 && 'it does not')
    const earlier = [...run.workloads.values()].filter((other) => other !== workload && other.owners().length > 0)
    if (earlier.length > run.workloads.size / 2)
      throw fleet.simulation.fail('it runs early', `${workload?.id} runs only after ${earlier.length} others`)
  },
}

export async function expectAnswers(run: Run): Promise<void> {
  const sinceMs = run.fleet.simulation.nowMs
  await run.fleet.until('each workload answers', LIMITS.failoverMs, () => whySilent(run, sinceMs))
}

/** @param says - A regular expression for the problem's words. */
export async function expectProblem({ fleet }: Run, says: string): Promise<void> {
  await fleet.until(`"dwcp fleet --check" says ${says}`, LIMITS.statusMs, async () => {
    const { code, text } = await fleet.anyMember().dwcp('fleet --check')
    return code !== 0 && new RegExp(says).test(text) ? undefined : fleet.simulation.sleep(5000).then(() => text)
  })
}

/** Ends all faults, lets the operator finish, and demands that all becomes healthy. */
export async function settle(run: Run): Promise<void> {
  const { chores, fleet, underWay } = run
  const { simulation } = fleet
  for (const end of [...run.faults.values()]) end()
  await fleet.until('each command has ended', LIMITS.healthyMs, () => [...underWay.values()][0])
  for (let chore = chores.shift(); chore !== undefined; chore = chores.shift()) {
    const { attempt, what } = chore
    await fleet.until('the operator is done', LIMITS.healthyMs, async () =>
      (await attempt()) ? undefined : simulation.sleep(2000).then(() => `${what} keeps failing`),
    )
  }
  for (const { ledger } of run.workloads.values()) ledger.endLoss()
  await expectHealth(run)
  await expectTree(fleet)
  await expectTrueTimes(run)
  if (fleet.promises.isUndamaged) await verifyCopies(run)
}

/** A copy that could not be loaded would otherwise show only at a restart, and not even then if another one is good. */
async function verifyCopies({ fleet, workloads }: Run): Promise<void> {
  for (const workload of [...workloads.values()].filter(({ canFailOver, options }) => canFailOver && options.kind === 'program')) {
    const { id } = workload
    const verify = ({ operations }: NodeView): Promise<{ findings: unknown[] }> => operations.call('copies.verify', { workload: id })
    const report = await workload
      .owners()[0]
      ?.on.call(verify)
      .catch(() => undefined)
    if (report?.findings.length)
      throw fleet.simulation.fail(UNDAMAGED, `no fault has changed a file, and a copy of ${id} is bad: ${JSON.stringify(report.findings)}`)
  }
}

async function expectHealth(run: Run): Promise<void> {
  const { fleet } = run
  const sinceMs = fleet.simulation.nowMs
  const unchecked = new Set(fleet.witnesses)
  await fleet.until(
    'all is healthy',
    LIMITS.healthyMs,
    async () => whyUnhealthy(run, fleet.nodes) ?? whySilent(run, sinceMs) ?? whyNoStore(run, unchecked),
  )
  await fleet.until('no member reports a problem', LIMITS.problemMs, () => firstOf(fleet.witnesses, problemOf))
}

/** Demands that the hosts which are on heal by themselves, miss only those that are off, and then have no election and no failover. */
async function expectCalm(run: Run): Promise<void> {
  const { fleet, workloads } = run
  const { simulation } = fleet
  const sinceMs = simulation.nowMs
  const on = fleet.nodes.filter(({ host }) => host.isOn)
  const off = new Set(fleet.nodes.flatMap(({ host, name }) => (host.isOn ? [] : [name])))
  const witnesses = fleet.witnesses.filter(({ host }) => host.isOn)
  const problemOn = async (member: NodeHost): Promise<string | undefined> => {
    const { problems } = await member.call(({ operations }) => operations.call('fleet'))
    return problems.find(({ kind, node = '' }) => !(kind === 'member' && off.has(node)))?.message
  }
  let last = { state: '', sinceMs }
  const whyRestless = (): string | undefined => {
    const views = fleet.views()
    const terms = witnesses.map((member) => member.peek(({ group }) => group.status().term))
    const state = [...terms, ...[...workloads.values()].map((workload) => workload.owners(views)[0]?.epoch)].join()
    if (state !== last.state) last = { state, sinceMs: simulation.nowMs }
    return simulation.nowMs - last.sinceMs < LIMITS.calmMs ? 'there are still elections, moves or failovers' : undefined
  }
  await fleet.until('the fleet is calm', LIMITS.healedMs, async () => {
    const restless = whyRestless()
    return whyUnhealthy(run, on) ?? whySilent(run, sinceMs) ?? restless ?? firstOf(witnesses, problemOn)
  })
}

/** Demands that a healthy fleet stays as it is, and that `--check` passes. */
export async function stayCalm(run: Run): Promise<void> {
  const { fleet } = run
  const { simulation } = fleet
  const { calmMs = LIMITS.calmMs } = fleet.options
  if (calmMs === 0) return
  // The control loop may still move what it has declared.
  const undeclared = [...run.workloads.values()].filter(({ options }) => !options.isDeclared)
  const stateOf = (): string =>
    [
      ...fleet.members.map((member) => `${member.name} is in term ${member.peek(({ group }) => group.status().term)}`),
      ...undeclared.map((workload) => `${workload.id} is in epoch ${workload.owners()[0]?.epoch}`),
    ].join(', ')
  // A failover that was ordered during the faults may have landed since.
  await expectHealth(run)
  const before = stateOf()
  await simulation.sleep(calmMs)
  if (stateOf() !== before) throw simulation.fail('it stays calm', `the fleet does not stay calm. At first ${before}; now ${stateOf()}`)
  await settle(run)
  await fleet.until('"dwcp fleet --check" passes', 10_000, async () => {
    const { code, text } = await fleet.anyMember().dwcp('fleet --check')
    return code === 0 ? undefined : text
  })
}

/** For as long as the run lasts, demands that each member's `--check` fails in time for a workload that should answer and does not. */
export async function watchStatus({ callers, fleet }: Run): Promise<never> {
  const { simulation } = fleet
  const watched = new Set<Caller>()
  const watch = async (caller: Caller, sinceMs: number): Promise<void> => {
    const isSilent = (): boolean => caller.waitsSinceMs === sinceMs && caller.workload.isServing
    let content = fleet.witnesses
    for (const share of STATUS_SAMPLES) {
      await simulation.sleep(Math.max(0, sinceMs + share * LIMITS.statusMs - simulation.nowMs))
      if (!isSilent()) return
      const passes = await Promise.all(content.map(async (member) => member.isUp && (await member.dwcp('fleet --check')).code === 0))
      content = content.filter((_, index) => passes[index])
    }
    const why = `${caller.workload.id} has not answered ${caller.application} for ${LIMITS.statusMs / 1000} s (${caller.lastError})`
    if (isSilent() && content[0]) simulation.fail('the status is true', `${why}, and "dwcp fleet --check" passes on ${content[0].name}`)
    while (isSilent()) await simulation.sleep(1000)
  }
  // It ends with the run.
  for (;;) {
    await simulation.sleep(5000)
    for (const caller of callers) {
      if (caller.waitsSinceMs === undefined || simulation.nowMs - caller.waitsSinceMs < 5000 || watched.has(caller)) continue
      if (watched.size >= WATCHED_MAX) break
      watched.add(caller)
      void watch(caller, caller.waitsSinceMs).then(() => watched.delete(caller))
    }
  }
}

/** For as long as the run lasts, demands that each node which may take a machine over has all its answers, whether or not it ever must. */
export async function watchCopies({ fleet: { simulation }, workloads }: Run): Promise<never> {
  // It ends with the run.
  for (;;) {
    await simulation.sleep(100)
    for (const workload of workloads.values()) {
      const { id, ledger, options } = workload
      if (options.kind !== 'machine' || ledger.mayLose) continue
      const lacking = workload
        .agreedKeepers()
        .find(({ hasGoneBack, host }) => !hasGoneBack && storedCount(host.disk, id) < ledger.acknowledged)
      if (lacking) simulation.fail('each keeper has all answers', `${lacking.name} may take ${id} over, and lacks an answer`)
    }
  }
}

/** Judges by what the nodes do, and not by the problems that they report. */
function whyUnhealthy(run: Run, nodes: readonly NodeHost[]): string | undefined {
  const { fleet, workloads } = run
  const memberCount = fleet.members.length
  const off = fleet.nodes.filter((node) => !nodes.includes(node)).map(({ name }) => name)
  const down = nodes.find(({ isUp }) => !isUp)
  if (down) return `${down.name} has not started`
  for (const member of nodes.filter(({ isMember }) => isMember)) {
    const { members, newcomers = [] } = member.peek(({ group }) => group.status()) ?? {}
    const isWhole =
      members?.outgoing.length === 0 && members.incoming.length >= Math.min(3, fleet.options.voters ?? memberCount, memberCount)
    // A new leader counts each learner as new that has not answered it.
    if (!isWhole || newcomers.some((name) => !off.includes(name)))
      return `${member.name} knows of members that cannot vote yet: ${JSON.stringify({ members, newcomers })}`
  }
  const unsettled = [...workloads.values()].map((one) => (one.canFailOver ? undefined : whyNotAtRest(run, one))).find(Boolean)
  if (unsettled) return unsettled
  const views = fleet.views()
  for (const workload of [...workloads.values()].filter(({ canFailOver }) => canFailOver)) {
    const owners = workload.owners(views)
    const [{ durable, on, status } = { durable: undefined, on: undefined, status: undefined }] = owners
    const copies = Math.min(memberCount, 1 + (workload.options.replicas ?? 1))
    if (owners.length !== 1) return `${owners.length} nodes run ${workload.id}: ${JSON.stringify(workload.views())}`
    if (durable?.keepers.length !== copies || durable.keepers.some((name) => off.includes(name)))
      return `${workload.id} is ${status} on ${on?.name}: ${JSON.stringify(durable)}`
    const guests = fleet.nodes.filter((node) => node.hypervisor.guests.has(workload.id))
    if (guests.length > 1) return `${guests.length} hosts run the guest of ${workload.id}`
  }
  return undefined
}

/** Names an application that has no answer to a call since that time, from the release that should run. */
function whySilent({ callers }: Run, sinceMs: number): string | undefined {
  const isStale = ({ version, workload }: Caller): boolean => workload.isClass && !workload.isBusy && version !== workload.version
  const waiting = callers.filter(
    (caller) => caller.workload.isServing && !caller.isIdle() && (caller.answeredSinceMs < sinceMs || isStale(caller)),
  )
  for (const caller of waiting) caller.hurry()
  const [first] = waiting
  if (first === undefined) return undefined
  const { answeredSinceMs, application, lastError, version, workload } = first
  return answeredSinceMs < sinceMs
    ? `${workload.id} does not answer ${application}: ${lastError}`
    : `${workload.id} runs release ${version}`
}

/** Each member must take a write, and have each key that was ever confirmed. */
export function whyNoStore({ fleet, keys }: Run, unchecked: Set<NodeHost>): Promise<string | undefined> {
  return firstOf([...unchecked], async (member) => {
    const confirmed = [...keys]
    const key = `key-${member.name}-${fleet.simulation.nowMs}`
    const lost = await member.call(async (node) => {
      const store = await node.kv
      await store.put(key, 'value')
      const values = await Promise.all(confirmed.map((each) => store.get(each)))
      return confirmed.find((_, index) => values[index]?.version !== 1)
    })
    if (lost !== undefined)
      fleet.simulation.fail('no answer is lost or doubled', `the store of ${member.name} lacks ${lost}, or has written it twice`)
    keys.push(key)
    unchecked.delete(member)
    return undefined
  })
}

/** What `dwcp fleet --check` would say, without the cost of a process. */
const problemOf = async (member: NodeHost): Promise<string | undefined> =>
  (await member.call(({ operations }) => operations.call('fleet'))).problems[0]?.message

/** Asks all nodes at once, and gives the first reason. An error is a reason too, and so is a silence of 10 s. */
async function firstOf(nodes: readonly NodeHost[], whyNot: (node: NodeHost) => Promise<string | undefined>): Promise<string | undefined> {
  const ask = async (node: NodeHost): Promise<string | undefined> => {
    const why = await Promise.race([whyNot(node).catch(String), node.host.simulation.sleep(10_000).then(() => 'it does not answer')])
    return why && `${node.name}: ${why}`
  }
  return (await Promise.all(nodes.map(ask))).find((why) => why !== undefined)
}
