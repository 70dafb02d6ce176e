import { withoutUndefined } from '@dwcp/base'
import { DwcpError, encodeEnding, type WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { giveUpState } from '../durable/give-up-state.js'
import { ReportSchema } from '../fleet/fleet-messages.js'
import { isLaterShard } from '../programs/calls/shards.js'
import { loadProgram, loadStored, requireOwnCaller } from '../programs/operations/program-file.js'
import { refuseClassFor, tryUpgrade } from '../programs/operations/upgrade-operations.js'
import { withSettings } from '../programs/settings/module-settings.js'
import { requireMove } from '../scheduling/migration-targets.js'
import { forEachWorkload } from './entry/each-workload.js'
import { DEPLOY, type OperationContext, type Operations, operation } from './entry/operation.js'
import { Amount, Base64, Count, Described, EnvValues, Flag, NoResult, Status, Text, UpgradedStatus } from './entry/schemas.js'
import { MOVE_JOB, move } from './jobs/move.js'
import { lastCopyOf, lostOf } from './last-copies.js'

/** With `epoch`, the order holds only for the workload as it was then. */
const Subject = { workload: Text, epoch: v.optional(Count) }
const Upgrade = v.object({
  ...Subject,
  program: v.optional(Text),
  module: v.optional(Base64),
  upload: v.optional(Text),
  digest: v.optional(Text),
  dryRun: Flag,
  isDeclared: Flag,
  env: v.optional(EnvValues),
})

/** The operations that the owner of a workload carries out, on whichever node they are called. */
export const OWNER_OPERATIONS: Operations = {
  'fleet-migrate': operation({
    summary:
      'Moves a workload to a node of the fleet, to `auto`, or to another cluster as `cluster:NAME`. With `prepare` it only gives that node a standby of a machine, so that the later move only switches over. Events tell the progress within the fleet.',
    ...DEPLOY,
    args: v.object({
      ...Subject,
      to: Text,
      downtimeMs: v.optional(Amount),
      maxRounds: v.optional(Count),
      exceedDowntime: Flag,
      prepare: Flag,
    }),
    newArguments: ['maxRounds', 'prepare'],
    job: MOVE_JOB,
    result: ReportSchema,
    events: Described('MigrationProgress'),
    forwarding: {
      isForOff: true,
      async request({ workload, to, maxRounds: _alsoNew, prepare: _new, ...options }, _context, owner) {
        requireMove(workload, owner, to)
        return { kind: 'migrate', workload, to, ...withoutUndefined(options) }
      },
      isPublished: ({ standby, to }, { fleet: { disks, view }, workload }) =>
        standby
          ? view.holders(workload).some((one) => one.standby?.endsMs === standby.endsMs)
          : !view.isMember(to) || [...view.holders(workload), ...disks.off()].some(({ id, node }) => id === workload && node === to),
    },
    handle: (order, context) => move(order, context, 'clusters'),
  }),

  revive: operation({
    summary:
      'Restarts a durable workload from its saved state after its program has failed, or a lost one from the copy that a buried node has brought back. For a spec with `count` it revives each workload that has failed, and gives the status of the first.',
    ...DEPLOY,
    needsOneWorkload: false,
    args: v.object(Subject),
    result: Status,
    forwarding: {
      needsNoOwner: (workload, { context }) => context.rules.workloadsOf(workload) !== undefined,
      inPlaceOfOwner: lastCopyOf,
      request: async ({ workload }) => ({ kind: 'revive', workload }),
      isPublished: (_status, { fleet, workload }) => fleet.view.holders(workload).every(({ durable }) => durable?.condition !== 'failed'),
    },
    async handle({ workload }, context) {
      const { fleet, node } = context
      const counted = context.context.rules.workloadsOf(workload)
      if (counted !== undefined) return reviveFailed(workload, counted, context)
      const status = await node.revive(workload)
      fleet.publisher.publish()
      return status
    },
  }),

  upgrade: operation({
    summary:
      'Replaces the program of a durable workload by `program`, which is bundled or a file of this node, or by `module`. The settings of `env` change together with it. With `dryRun` it only tries that on a copy of the state. The loop sets `isDeclared`, with which a workload that runs the program already is left alone, and first names a module that the owner may have by its `digest`.',
    ...DEPLOY,
    args: Upgrade,
    newArguments: ['dryRun', 'env'],
    isChange: ({ dryRun }) => !dryRun,
    result: UpgradedStatus,
    forwarding: {
      async request(args, context, owner) {
        const { digest, workload } = args
        const { view } = context.fleet
        const order = {
          kind: 'upgrade',
          workload,
          ...(args.isDeclared && { isDeclared: true }),
        } as const
        const isAble = view.supports(owner, 'set-ups-of-sleepers')
        if (digest === undefined) {
          const module = args.module ?? Buffer.from((await loadProgram(args, context)).module).toString('base64')
          if (!isAble) refuseClassFor(owner, workload, Buffer.from(module, 'base64'))
          return { ...order, module }
        }
        requireOwnCaller(context)
        if (isAble) return { ...order, digest }
        throw new DwcpError('ERR_CORE_NO_IMAGE', `${owner} has an older version, so this node has to look at the module: send "module"`)
      },
    },
    async handle(args, context) {
      const built = args.digest === undefined ? (await loadProgram(args, context)).module : await loadStored(args.digest, context)
      const module = args.env && Object.keys(args.env).length > 0 ? withSettings(args.workload, built, args.env) : built
      if (args.dryRun) return { ...(await tryUpgrade(args.workload, module, context)), isDryRun: true }
      const status = await context.node.upgrade(args.workload, module, { isDeclared: args.isDeclared })
      context.fleet.publisher.publishOneFor({ node: context.principal?.nodeId ?? context.node.id, workload: args.workload })
      return status
    },
  }),

  end: operation({
    summary:
      'Ends a workload at once. The state of a program is deleted, and the disks of a machine stay. A declared one that has lost its state may then begin anew.',
    ...DEPLOY,
    args: v.object({ ...Subject, reason: v.optional(Text) }),
    result: NoResult,
    forwarding: {
      needsNoOwner: (workload, context) => lostOf(workload, context).includes(workload),
      // An older owner stores the reason as it comes.
      request: async ({ workload, reason }) => ({
        kind: 'end',
        workload,
        ...withoutUndefined({ reason: reason && encodeEnding('ordered', reason) }),
      }),
      isPublished: (_null, { fleet, owner, workload }) => fleet.view.holders(workload).every(({ node }) => node !== owner),
    },
    async preview({ workload }, context) {
      const { fleet, node } = context
      const { table } = context.runtime
      const lost = lostOf(workload, context)
      if (lost.includes(workload)) return [`the lost state of ${lost.join(', ')} would be given up, so that it can begin anew`]
      if (!table.isDurable(workload)) fleet.mover.localWorkload(workload)
      const { shards = 1 } = node.workloads().find(({ id }) => id === workload) ?? {}
      const others = shards > 1 && !isLaterShard(workload) ? `, with all ${shards} shards of its program` : ''
      const hasDisks = fleet.disks.local.records().some(({ id, isOff }) => id === workload && !isOff)
      return [
        `${workload} would end on ${node.id}${others}, and its ${hasDisks ? 'memory would be lost; its disks would stay' : 'state would be deleted'}`,
      ]
    },
    async handle({ workload, reason }, context) {
      const { fleet, node, runtime } = context
      const lost = lostOf(workload, context)
      const ending = encodeEnding('ordered', reason ?? 'ended by its operator')
      if (!lost.includes(workload)) await node.end(workload, reason)
      // The first shard comes last, so that the order can be repeated.
      else for (const one of lost.toSorted().toReversed()) await giveUpState(runtime.ownership, { workload: one, ending }, context.context)
      if (lost.includes(workload)) await context.context.rules.forgetDisks(workload)
      fleet.publisher.publish()
      return null
    },
  }),
}

/** A lost workload is left out, since going on from an older copy loses answers, and so needs its own name. */
async function reviveFailed(
  name: string,
  all: readonly WorkloadId[],
  { node, signal }: OperationContext,
): Promise<{ readonly id: string }> {
  const failed = new Set(node.fleet.workloads().flatMap(({ durable, id }) => (durable?.condition === 'failed' ? [id] : [])))
  const workloads = all.filter((one) => failed.has(one))
  const [first] = await forEachWorkload({ name, workloads }, `that have failed did not restart (revive ${name} again)`, (workload) =>
    node.operations.call('revive', { workload }, { signal, user: `node:${node.id}` }),
  )
  if (v.is(v.object({ id: Text }), first)) return first
  throw new DwcpError('ERR_WORKLOAD_STATE', `no workload of ${name} has a program that has failed`, { details: { workload: name } })
}
