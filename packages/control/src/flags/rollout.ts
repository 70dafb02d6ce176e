import { sleep } from '@dwcp/base'
import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { type AddedOperation, defineOperation, type FleetFlags, type NodeCounts, rolloutBucket } from '@dwcp/core/internal'
import * as v from 'valibot'
import { controlError } from '../errors.js'
import type { DutyContext } from '../loop/election.js'
import type { Parts } from '../loop/parts.js'
import { whoIs } from '../operations/write-specs.js'
import type { AuditEntry } from '../store/audit-log.js'
import { deleteLive, isAtRevision, LIVE, putLive, type Store } from '../store/store.js'
import { callFlags } from './order-records.js'
import { sumOf, whyWorse } from './verdict.js'

/** A rollout of v3, as the operations `flags.rollout`, `flags.rollout-status` and `flags.rollout-stop` give it. */
export interface Rollout {
  readonly state: 'running' | 'done' | 'went back' | 'stopped'
  /** Each step, with the nodes that it adds. */
  readonly steps: readonly { readonly percentage: number; readonly nodes: readonly string[] }[]
  /** The index of the present step, or of the one at which it has ended. */
  readonly step: number
  readonly waitMs: number
  /** The percentage to which it goes back. */
  readonly backTo: number
  /** The serial of the last order for flags before it began. */
  readonly since: number
  /** What all nodes had done before it began. */
  readonly before: NodeCounts
  /** Why it went back or has stopped. */
  readonly reason?: string | undefined
}

/** The name of the duty, and the key of its state. */
export const ROLLOUT = 'rollout'
/** How often the nodes are compared during a step. */
const COMPARE_MS = 2000

const Percentage = v.pipe(v.number(), v.minValue(0), v.maxValue(100))
const RolloutSchema = v.object({
  state: v.picklist(['running', 'done', 'went back', 'stopped']),
  steps: v.array(v.object({ percentage: Percentage, nodes: v.array(v.string()) })),
  step: v.number(),
  waitMs: v.number(),
  backTo: Percentage,
  since: v.number(),
  before: v.object({ requests: v.number(), failedRequests: v.number(), migrations: v.number(), failedMigrations: v.number() }),
  reason: v.optional(v.string()),
})
const Result = v.object({ rollout: v.optional(RolloutSchema) })

/** Reads the rollout from this member's mirror, with the condition that holds while it stays so. */
function read(store: Store): { readonly rollout: Rollout | undefined; readonly unchanged: Condition } {
  const { revision = 0, value } = store.get(ROLLOUT) ?? {}
  return { rollout: v.is(RolloutSchema, value) ? value : undefined, unchanged: isAtRevision(LIVE + ROLLOUT, revision) }
}

const writeSteps = (rollout: Rollout): readonly TransactionStep[] => [
  putLive(ROLLOUT, rollout),
  rollout.state === 'running' ? putLive(`duties/${ROLLOUT}`, {}) : deleteLive(`duties/${ROLLOUT}`),
]

export function rolloutOperations({ audit, node, store }: Parts): Readonly<Record<string, AddedOperation>> {
  const refuse = (message: string): Error => controlError('ERR_CONTROL_ROLLOUT', message)
  const change = async (entry: AuditEntry, signal: AbortSignal, next: (present: Rollout | undefined) => Rollout) => {
    // Repeats until nobody has changed the rollout meanwhile.
    for (;;) {
      await store.reach((await store.use(signal, (kv, options) => kv.get(LIVE + ROLLOUT, options)))?.revision ?? 0, signal)
      const { rollout: present, unchanged } = read(store)
      const rollout = next(present)
      if (await audit.apply([{ ...entry, subject: 'flags' }], writeSteps(rollout), { conditions: [unchanged], signal })) return { rollout }
    }
  }
  const ordering = { right: 'administer', role: 'admin', isChange: false, result: Result } as const
  return {
    'flags.rollout': defineOperation({
      summary: 'Begins to raise the share of the nodes that use v3, step by step. It is rolled back if these regress.',
      ...ordering,
      args: v.object({
        steps: v.pipe(v.array(Percentage), v.minLength(1), v.maxLength(100)),
        waitMs: v.pipe(v.number(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER)),
      }),
      async handle({ steps, waitMs }, call) {
        const { flags: fleet, nodes, orders } = await callFlags(node, 'flags', { withCounts: true }, { signal: call.signal })
        return change({ who: whoIs(call), what: 'flags.rollout', details: { steps, waitMs } }, call.signal, (present) => {
          if (!steps.every((step, at) => step > (steps[at - 1] ?? 0)))
            throw refuse(`the steps must rise from above 0, not ${steps.join(', ')}`)
          if (present?.state === 'running') throw refuse('a rollout is running; "dwcp flags rollout --stop" ends it')
          if (fleet.forceV1Mode) throw refuse('the kill switch is on; "dwcp flags unkill" undoes it')
          const { v3RolloutPercentage: now = 100 } = fleet
          const backTo = now < (steps[0] ?? 0) ? now : 0
          const names = nodes.flatMap(({ id, state }) => (state === 'older' ? [] : [id]))
          const added = (percentage: number, at: number): readonly string[] =>
            names.filter((id) => rolloutBucket(id) >= (steps[at - 1] ?? backTo) && rolloutBucket(id) < percentage)
          const planned = steps.map((percentage, at) => ({ percentage, nodes: added(percentage, at) }))
          const before = sumOf(nodes.map(({ counts }) => counts))
          return { before, state: 'running', steps: planned, step: 0, waitMs, backTo, since: orders.at(-1)?.serial ?? 0 }
        })
      },
    }),

    'flags.rollout-stop': defineOperation({
      summary: 'Ends the rollout, and leaves the flags as they are.',
      ...ordering,
      args: v.object({}),
      handle: (_args, call) =>
        change({ who: whoIs(call), what: 'flags.rollout-stop' }, call.signal, (present) => {
          if (present?.state !== 'running') throw refuse('no rollout is running')
          return { ...present, state: 'stopped', reason: `${whoIs(call)} has stopped it` }
        }),
    }),

    'flags.rollout-status': defineOperation({
      summary: 'Gives the present or the last rollout.',
      right: 'view',
      role: 'viewer',
      args: v.object({}),
      result: Result,
      handle: (_args, { signal }) => store.reach(0, signal).then(() => ({ rollout: read(store).rollout })),
    }),
  }
}

/** Carries the rollout on from what the store says. A new leader watches the present step anew. */
export async function runRollout(parts: Parts, { commit, signal }: DutyContext): Promise<void> {
  const { store } = parts
  let finished: unknown
  for await (const _ of store.changes(signal)) {
    const { rollout, unchanged } = read(store)
    if (rollout?.state !== 'running') return
    // The mirror may not show the last commit yet.
    if (unchanged.to === finished) continue
    finished = unchanged.to
    const { percentage } = rollout.steps[rollout.step] ?? { percentage: 100 }
    const end = await watchStep(parts, rollout, percentage, signal)
    const isLast = rollout.step + 1 >= rollout.steps.length
    const next: Rollout = { ...rollout, ...(end ?? (isLast ? { state: 'done' } : { step: rollout.step + 1 })) }
    const why = end?.reason ?? `at ${percentage} %, the nodes with v3 did no worse than the others`
    const entry = { who: 'loop', what: 'flags.rollout', subject: 'flags', why, details: { state: next.state, percentage } }
    if (!(await commit(entry, writeSteps(next), [unchanged]))) return
  }
}

/** Sets the percentage of a step, and watches the nodes. @returns how the rollout ends, unless it goes on. */
async function watchStep(
  { node, store: { clock } }: Parts,
  rollout: Rollout,
  percentage: number,
  signal: AbortSignal,
): Promise<Pick<Rollout, 'state' | 'reason'> | undefined> {
  const caller = { user: 'loop', signal }
  const survey = (): Promise<FleetFlags> => callFlags(node, 'flags', { withCounts: true }, caller)
  const setTo = (v3RolloutPercentage: number, reason: string): Promise<FleetFlags> =>
    callFlags(node, 'flags.set', { flags: { v3RolloutPercentage }, reason: reason.slice(0, 512) }, caller)
  const isNew = (id: string): boolean => rolloutBucket(id) < percentage

  let first = await survey()
  if (endByOrders(first, rollout) === undefined && first.flags.v3RolloutPercentage !== percentage)
    first = await setTo(percentage, `step ${rollout.step + 1} of a rollout`)
  const hasNewNode = first.nodes.some(({ id }) => isNew(id))
  const endMs = clock.monotonicMs() + (hasNewNode ? rollout.waitMs : 0)
  let now = first
  while (endByOrders(now, rollout) === undefined && clock.monotonicMs() < endMs) {
    await sleep(clock, Math.max(0, Math.min(COMPARE_MS, endMs - clock.monotonicMs())), signal)
    now = await survey()
    const why = endByOrders(now, rollout) === undefined ? whyWorse({ ...rollout, first: first.nodes, now: now.nodes, isNew }) : undefined
    if (why !== undefined) now = await setTo(rollout.backTo, why)
  }
  return endByOrders(now, rollout)
}

/** The orders say how a rollout has ended, so a leader that dies after it has gone back leaves nothing half done. */
function endByOrders({ orders }: FleetFlags, { backTo, since }: Rollout): Pick<Rollout, 'state' | 'reason'> | undefined {
  for (const { by, flags, node, reason, serial } of orders) {
    if (serial <= since) continue
    if (flags.forceV1Mode) return { state: 'stopped', reason: `the kill switch was used on ${node}` }
    if (flags.v3RolloutPercentage === undefined) continue
    if (by !== 'loop') return { state: 'stopped', reason: `the percentage was set by hand on ${node}` }
    if (flags.v3RolloutPercentage === backTo) return { state: 'went back', reason }
  }
  return undefined
}
