import { type AddedOperation, defineOperation } from '@dwcp/core'
import * as v from 'valibot'
import type { Election } from '../loop/election.js'
import type { Parts } from '../loop/parts.js'
import type { Problems } from '../loop/problems.js'
import { outcomesOf, placeOfSuccess, schedulesOf } from '../store/backup-outcomes.js'
import { isOwnName } from '../tenants/rules.js'
import { Status } from './read-status.js'

const Maybe = v.optional(v.string())
export const StatusName: v.GenericSchema<string> = v.pipe(v.string(), v.description('WorkloadStatusName'))
const Workload = v.object({
  name: v.string(),
  spec: v.string(),
  status: v.optional(StatusName),
  state: v.string(),
  why: v.string(),
  node: Maybe,
  program: Maybe,
})
const Off = v.object({ id: v.string(), node: v.string(), status: StatusName, kind: Maybe })
/** It names its fields, since the others may tell of the nodes, as the reason for too few copies does. */
const Hosted = v.object({
  ...Off.entries,
  epoch: v.number(),
  demand: v.object({ cpuMilli: v.number(), memoryBytes: v.number() }),
  outlivesNode: v.optional(v.boolean()),
  durable: v.optional(
    v.object({ condition: v.string(), keepers: v.array(v.string()), wanted: v.number(), stoppedBy: Maybe, program: Maybe }),
  ),
})
const Backup = v.object({
  kind: v.picklist(['backup', 'drill']),
  schedule: Maybe,
  tenant: Maybe,
  place: v.string(),
  time: Maybe,
  succeeded: Maybe,
  succeededIn: Maybe,
  error: Maybe,
  isOverdue: v.optional(v.boolean()),
})

/** The operation `control.overview`, which gives a dashboard what `spec.list` leaves out. */
export function overviewOperation(parts: Parts, election: Election, problems: Problems): AddedOperation {
  return defineOperation({
    summary:
      'Gives the state of each declared workload, how the last backups and drills have ended, and the size of the store. A tenant gets its own workloads, and in `hosted` and `off` what `fleet` says of them.',
    right: 'view',
    role: 'viewer',
    tenants: 'confined',
    args: v.object({}),
    result: v.object({
      workloads: v.array(Workload),
      backups: v.array(Backup),
      store: v.optional(v.object({ bytes: v.number(), bytesMax: v.number() })),
      hosted: v.optional(v.array(Hosted)),
      off: v.optional(v.array(Off)),
    }),
    async handle(_args, { signal, tenant }) {
      await parts.store.reach(0, signal)
      const now = new Status(parts, election.leader?.history)
      const declared = [...parts.contents.declared.values()].filter(({ name }) => isOwnName(tenant, name))
      const workloads = declared.map(({ name, spec }) => {
        const { status, state, why, node } = now.ofWorkload(name)
        return { name, spec: spec.name, status, state, why, node, program: now.plan.programOf?.(name) }
      })
      if (tenant === undefined) return { workloads, backups: backupsOf(parts), store: problems.storeUse }
      const isOwn = ({ id }: { readonly id: string }): boolean => isOwnName(tenant, id)
      const { fleet } = parts.node
      const hosted = fleet.workloads().filter(isOwn)
      const off = fleet.off().filter(isOwn)
      return { workloads, backups: [], hosted: v.parse(v.array(Hosted), hosted), off: v.parse(v.array(Off), off) }
    },
  })
}

/** Lists each schedule, and then the last drills and the last backups that were taken by hand. */
function backupsOf({ contents, store }: Parts): readonly v.InferOutput<typeof Backup>[] {
  const scheduled = schedulesOf(store, contents.specs()).map(({ spec: { name, tenant, to }, last, isOverdue }) => {
    const { time, succeeded, error, place = to } = last ?? {}
    return { kind: 'backup' as const, schedule: name, tenant, place, time, succeeded, succeededIn: placeOfSuccess(last), error, isOverdue }
  })
  const manual = (['backup', 'drill'] as const).flatMap((kind) =>
    outcomesOf(store, kind).flatMap(([tenant, last]) => {
      const { spec, place, time, succeeded, error } = last
      return spec === undefined ? [{ kind, tenant, place, time, succeeded, succeededIn: placeOfSuccess(last), error }] : []
    }),
  )
  return [...scheduled, ...manual]
}
