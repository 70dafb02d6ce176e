// An order and a spec each stop a workload, and each lifts only its own stop.
import { sleep, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { StoppedBy } from '@dwcp/migration/durable'
import * as v from 'valibot'
import { isOffWithItsHost, stopInGroup } from '../machines/operations/absent-stop.js'
import { startMachine } from '../machines/operations/off-operations.js'
import { SHUTDOWN_MS } from '../machines/wanted/wanted-machine.js'
import { isLaterShard, laterShards } from '../programs/calls/shards.js'
import { isDeclaredStopped, requireNotDeclaredStopped } from '../workloads/declared-stops.js'
import { shardCountOf } from '../workloads/shard-count.js'
import { notNowError } from '../workloads/stopped.js'
import { forEachWorkload } from './entry/each-workload.js'
import { DEPLOY, type OperationContext, type Operations, operation } from './entry/operation.js'
import { Amount, Flag, Text } from './entry/schemas.js'

/** How long an order waits for a workload that is held up. A keeper is usually replaced sooner. */
const HELD_UP_MS = 10_000
const POLL_MS = 500
/** A timer cannot wait much longer than three weeks. */
const Timeout = v.pipe(Amount, v.maxValue(86_400_000))
const Subject = { workload: Text, isDeclared: Flag }
/** `workloads` is present if the order was for several: the shards of a program, or the workloads of a spec with `count`. */
const Reached = { node: Text, workloads: v.optional(v.array(Text)) }
const HasChanged = v.object({ outcome: v.picklist(['stopped', 'started']) })

/** The operations that turn a workload off and on again, and keep what it has. */
export const STOP_OPERATIONS: Operations = {
  stop: operation({
    summary:
      'Stops a durable program with all its shards, and keeps its state and copies. Or asks a virtual machine to shut down, and pulls the plug after `timeoutMs`. Either stays so until it is started. `workload` may name a spec with `count`. An owner sets `isDeclared` to follow `stopped` of a spec, and the loop to give an image other options. It is refused if the node forbids a host in `allow`.',
    ...DEPLOY,
    tenants: 'confined',
    needsOneWorkload: false,
    args: v.object({ ...Subject, timeoutMs: v.optional(Timeout, SHUTDOWN_MS), allow: v.optional(v.array(Text)) }),
    newArguments: ['isDeclared', 'allow'],
    result: v.object({ ...Reached, outcome: v.picklist(['shut down', 'plug pulled', 'was off', 'stopped', 'was stopped']) }),
    forwarding: {
      isForOff: true,
      needsNoOwner: (workload, context) => countedBy(workload, context) !== undefined || isOffWithItsHost(workload, context),
      request: async ({ workload, timeoutMs }) => ({ kind: 'stop', workload, timeoutMs }),
      isPublished: ({ outcome }, { fleet, workload }) =>
        outcome.endsWith('stopped')
          ? fleet.view.holders(workload).every(({ durable }) => durable?.stoppedBy !== undefined)
          : fleet.statuses.off().some(({ id, isStopped }) => id === workload && isStopped),
    },
    async handle(args, context) {
      const { allow, isDeclared, timeoutMs, workload } = args
      const { rules } = context.context
      const node = context.node.id
      if (isDeclared && !(await isDeclaredStopped(rules, workload, context.signal)) && !rules.declaredOf(workload)?.isImage)
        throw new DwcpError('ERR_CORE_OPERATION', `the spec of ${workload} does not say "stopped"`)
      if (isDeclared && allow !== undefined) await context.programs.images.check({ allow }, workload)
      if (isOffWithItsHost(workload, context)) return stopInGroup(workload, context).then(() => ({ node, outcome: 'was off' as const }))
      if (!stopsInPlace(workload, context) && !countedBy(workload, context))
        return {
          node,
          outcome: await context.fleet.wanted.stop(workload, { by: isDeclared ? 'spec' : 'order', timeoutMs }, context.signal),
        }
      const own = async (): Promise<boolean> => !(await setStopped(workload, (now) => (isDeclared ? (now ?? 'spec') : 'order'), context))
      const { hasChanged, workloads } = await orderAll('stop', args, own, context)
      return { node, outcome: hasChanged ? ('stopped' as const) : ('was stopped' as const), ...withoutUndefined({ workloads }) }
    },
  }),

  start: operation({
    summary:
      'Resumes a stopped program with its state, or starts a virtual machine that is off. It is refused while a spec says `stopped`. `workload` and `isDeclared` are as for `stop`.',
    ...DEPLOY,
    tenants: 'confined',
    needsOneWorkload: false,
    args: v.object(Subject),
    newArguments: ['isDeclared'],
    result: v.object({ ...Reached, outcome: v.picklist(['started', 'was running']) }),
    forwarding: {
      needsNoOwner: (workload, context) => countedBy(workload, context) !== undefined || isIdleName(workload, context),
      request: async ({ workload }) => ({ kind: 'start', workload }),
      isPublished: (_result, { fleet, workload }) => fleet.view.holders(workload).every(({ durable }) => durable?.stoppedBy === undefined),
    },
    async handle(args, context) {
      const { isDeclared, workload } = args
      const isBySpec = context.runtime.table.find(workload)?.stoppedBy === 'spec'
      await requireNotDeclaredStopped(context.context.rules, workload, context.signal, isBySpec)
      // The workloads that the spec has left behind would start all the same.
      for (const one of countedBy(workload, context)?.slice(0, 1) ?? [])
        await requireNotDeclaredStopped(context.context.rules, one, context.signal)
      // Only the node that was asked knows the caller's role, with which a machine is started.
      if (context.principal === undefined && !isDeclared && isIdleName(workload, context)) {
        const { isNew = true, owner = context.node.id } = await startMachine({ machine: workload }, context)
        return { node: owner, outcome: isNew ? ('started' as const) : ('was running' as const) }
      }
      const own = async (): Promise<boolean> => {
        if (stopsInPlace(workload, context))
          return setStopped(workload, (now) => (isDeclared && now === 'order' ? now : undefined), context)
        context.fleet.mover.localWorkload(workload)
        return false
      }
      const { hasChanged, workloads } = await orderAll('start', args, own, context)
      return {
        node: context.node.id,
        outcome: hasChanged ? ('started' as const) : ('was running' as const),
        ...withoutUndefined({ workloads }),
      }
    },
  }),
}

const stopsInPlace = (workload: WorkloadId, { runtime }: OperationContext): boolean => runtime.table.stopOf(workload) === 'in-place'

function hasOwner(workload: WorkloadId, { fleet, runtime }: OperationContext): boolean {
  return runtime.table.has(workload) || runtime.table.location(workload) !== undefined || fleet.view.holders(workload).length > 0
}

/** Whether nothing runs under a name that is known all the same: that of a machine that is off, or of a spec that says `stopped`. */
function isIdleName(workload: WorkloadId, context: OperationContext): boolean {
  const isOff = context.fleet.statuses.off().some(({ id }) => id === workload)
  return isOff || (context.context.rules.declaredOf(workload)?.stopped === true && !hasOwner(workload, context))
}

const countedBy = (name: string, { context }: OperationContext): readonly WorkloadId[] | undefined => context.rules.workloadsOf(name)

/** Gives an order to all that a name stands for. */
async function orderAll(
  order: 'stop' | 'start',
  { isDeclared, workload }: { readonly workload: WorkloadId; readonly isDeclared?: boolean | undefined },
  own: () => Promise<boolean>,
  context: OperationContext,
): Promise<{ readonly hasChanged: boolean; readonly workloads?: WorkloadId[] }> {
  const { node, runtime, signal } = context
  const counted = countedBy(workload, context)
  // Each owner follows the spec by itself.
  const shards = isDeclared || isLaterShard(workload) ? 1 : (shardCountOf(runtime.table.find(workload)) ?? 1)
  if (counted === undefined && shards === 1) return { hasChanged: await own() }
  const workloads = [...(counted ?? [workload, ...laterShards(workload, shards)])]
  const give = async (one: WorkloadId): Promise<boolean> =>
    one === workload ? own() : v.is(HasChanged, await node.operations.call(order, { workload: one }, { signal, user: `node:${node.id}` }))
  const changed = await forEachWorkload({ name: workload, workloads }, `did not ${order} (${order} ${workload} again)`, give)
  return { hasChanged: changed.includes(true), workloads }
}

/**
 * Stops a durable workload of this node in place or starts it, and resolves when all its keepers know of it.
 *
 * @param decide - Is told who has stopped it, and says who has from now on.
 * @returns whether it was stopped before.
 */
async function setStopped(
  workload: WorkloadId,
  decide: (now: StoppedBy | undefined) => StoppedBy | undefined,
  context: OperationContext,
): Promise<boolean> {
  const { fleet, runtime, signal } = context
  let wasStopped = false
  const changed = (await runtime.durable.open()).setStopped(workload, (now) => {
    const next = decide(now)
    wasStopped = now !== undefined
    if (next !== now) requireSettled(workload, context)
    return next
  })
  const done = new AbortController()
  await unlessAborted(signal, Promise.race([changed, failWhenHeldUp(workload, context, done.signal)])).finally(() => done.abort())
  fleet.publisher.publish()
  return wasStopped
}

/** The order is written like an answer, so it would wait as long as those do. It cannot be taken back. */
async function failWhenHeldUp(workload: WorkloadId, { context, runtime }: OperationContext, done: AbortSignal): Promise<never> {
  // Ends with the order, at the latest.
  for (let heldMs = 0; ;) {
    await sleep(context.clock, POLL_MS, done)
    const { durable, reason = 'its disk is full' } = runtime.table.status(workload)
    heldMs = durable?.condition === 'held up' ? heldMs + POLL_MS : 0
    if (heldMs < HELD_UP_MS) continue
    const message = `${workload} is blocked: ${reason}. The command is not confirmed, but may still take effect: run it again afterwards`
    throw new DwcpError('ERR_WORKLOAD_STATE', message, { details: { workload, status: 'blocked' }, retryable: true })
  }
}

function requireSettled(workload: WorkloadId, { runtime: { migrator, table } }: OperationContext): void {
  const { state, status } = table.status(workload)
  if (migrator.phase(workload) !== undefined || state === 'settling') throw notNowError('ERR_MIGRATION_IN_PROGRESS', workload, status)
}
