import { type AddedOperation, defineOperation } from '@dwcp/core'
import * as v from 'valibot'
import { controlError } from '../errors.js'
import type { Election } from '../loop/election.js'
import type { Parts } from '../loop/parts.js'
import { subjectsOf } from '../loop/spec-names.js'
import { SpecSchema } from '../specs/describe-specs.js'
import { DIGEST, PART_BYTES, PROGRAM_BYTES_MAX } from '../specs/modules.js'
import { type AuditRecord, NotedHead, RecordSchema } from '../store/audit-log.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { putPart } from '../store/stored-programs.js'
import { isOwnName, isOwnSpec } from '../tenants/rules.js'
import { historyOf, rollBack } from './history.js'
import { StatusName } from './overview.js'
import { recordsFor, Status } from './read-status.js'
import { waitForSpecs } from './wait-for-specs.js'
import { deleteSpec, previewDeletion, unknownSpec, whoIs, writeSpecs } from './write-specs.js'

const Text = v.pipe(v.string(), v.minLength(1), v.maxLength(256))
const Maybe = v.optional(v.string())
const Flag = v.optional(v.boolean())
const upTo = (min: number, max: number): v.GenericSchema<number> => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max))
const Kind = v.pipe(Text, v.description('SpecKind'))
const Named = { kind: Kind, name: v.string() }
const State = { status: v.optional(StatusName), state: v.string(), why: v.string(), node: Maybe }
const Fulfilment = {
  ...State,
  workloads: v.optional(v.number()),
  running: v.optional(v.number()),
  inStatus: v.optional(v.number()),
  inState: v.optional(v.number()),
  left: v.optional(v.array(v.string())),
  losses: Maybe,
  programs: v.optional(v.array(v.string())),
}
const Differences = v.array(v.object({ key: v.string(), from: Maybe, to: Maybe }))
const Applied = {
  changes: v.array(v.object({ ...Named, change: v.string(), digest: Maybe, note: Maybe, differences: v.optional(Differences) })),
  plan: v.array(v.object({ action: v.string(), subject: v.string(), node: Maybe, why: v.string() })),
}
const Revision = v.object({
  number: v.number(),
  time: Maybe,
  who: Maybe,
  rollbackTo: v.optional(v.number()),
  spec: SpecSchema,
  isCurrent: v.boolean(),
  changes: Differences,
  halt: Maybe,
  isProgramGone: Flag,
})

/** The operations of the control plane. Those that write record themselves, in the transaction of their change. */
export function controlOperations(parts: Parts, election: Election): Readonly<Record<string, AddedOperation>> {
  const { audit, contents, store } = parts
  /** Without a majority it shows what this member knows. */
  const status = async (signal: AbortSignal): Promise<Status> => {
    await store.reach(0, signal)
    return new Status(parts, election.leader?.history)
  }
  const reading = { right: 'view', role: 'viewer' } as const
  const confined = { ...reading, tenants: 'confined' } as const
  const deploying = { right: 'deploy', role: 'deployer', tenants: 'confined', isChange: false } as const
  return {
    'program.put': defineOperation({
      summary:
        'Uploads a part of a program, of 256 KiB unless it is the last. Send the parts in order, until the program is stored. A deployer of several tenants gives the `name` of its spec.',
      ...deploying,
      args: v.object({
        digest: v.pipe(v.string(), v.regex(DIGEST)),
        part: upTo(0, PROGRAM_BYTES_MAX / PART_BYTES - 1),
        parts: upTo(1, PROGRAM_BYTES_MAX / PART_BYTES),
        bytes: v.pipe(v.string(), v.maxLength(4 * Math.ceil(PART_BYTES / 3)), v.description('base64')),
        name: v.optional(Text),
      }),
      result: v.object({ isStored: v.boolean() }),
      async handle({ bytes, name: _name, ...part }, call) {
        if (part.part >= part.parts)
          throw controlError('ERR_CONTROL_PROGRAM', `there is no part ${part.part} of ${part.parts}: count from 0`)
        return { isStored: await putPart(parts, { ...part, bytes: Buffer.from(bytes, 'base64') }, call) }
      },
    }),

    'spec.apply': defineOperation({
      summary: 'Checks specs, and stores all or none of them. With `retry`, the loop forgets their failures.',
      ...deploying,
      args: v.object({ specs: v.array(SpecSchema), dryRun: Flag, retry: Flag }),
      result: v.object(Applied),
      handle: (args, call) => writeSpecs(parts, args, call),
    }),

    'spec.history': defineOperation({
      summary: 'Gives the kept revisions of a spec, oldest first.',
      ...confined,
      args: v.object({ kind: v.optional(Kind, 'workload'), name: Text }),
      result: v.object({ ...Named, revisions: v.array(Revision) }),
      async handle(args, { signal, tenant }) {
        await store.reach(0, signal)
        return historyOf(parts, args, tenant)
      },
    }),

    'spec.rollback': defineOperation({
      summary:
        'Applies a former revision of a spec again, as a new one. Without `to`, that is the newest which differs and has not halted. Workloads keep their state.',
      ...deploying,
      args: v.object({ kind: v.optional(Kind, 'workload'), name: Text, to: v.optional(upTo(1, Number.MAX_SAFE_INTEGER)), dryRun: Flag }),
      result: v.object({ ...Applied, to: v.number() }),
      handle: (args, call) => rollBack(parts, args, call),
    }),

    'spec.delete': defineOperation({
      summary:
        'Deletes a spec. The loop ends its workloads, and deletes their state. `stays` names those that a lower `count` has left behind, which run on. With the `basis` of a dry run, it refuses if the spec or its workloads are others by now.',
      ...deploying,
      args: v.object({ kind: v.optional(Kind, 'workload'), name: Text, basis: v.optional(Text) }),
      newArguments: ['basis'],
      result: v.object({ stays: Maybe, destroys: Maybe }),
      preview: (args, call) => previewDeletion(parts, args, call),
      handle: (args, call) => deleteSpec(parts, args, call).then(({ destroys, stays }) => ({ stays, destroys })),
    }),

    'spec.list': defineOperation({
      summary: 'Lists the specs, with the status of each. `left` has the workloads that a lower `count` has left behind.',
      ...confined,
      args: v.object({ kind: v.optional(Kind), name: v.optional(Text) }),
      result: v.object({
        specs: v.array(v.object({ ...Named, spec: SpecSchema, ...Fulfilment })),
        leader: Maybe,
        isPaused: v.boolean(),
      }),
      async handle({ kind, name }, { signal, tenant }) {
        await store.reach(0, signal)
        if ((kind ?? 'tenant') === 'tenant') await parts.quota.measure().catch(parts.report)
        const now = await status(signal)
        const specs = contents
          .specs()
          .filter(({ spec }) => isOwnSpec(tenant, spec))
          .flatMap(({ spec }) => (spec.kind === (kind ?? spec.kind) && spec.name === (name ?? spec.name) ? [now.of(spec)] : []))
        if (name !== undefined && specs.length === 0) throw unknownSpec(parts, kind, name, tenant)
        return { specs, leader: await election.leaderName(signal), isPaused: contents.isPaused }
      },
    }),

    'spec.wait': defineOperation({
      summary:
        'Waits until these specs are fulfilled or gone, and fails if the loop gives one up. With the `digest` from `spec.apply`, or with `isDeleted`, it also fails if another command undoes that one. Events tell each change of their states.',
      ...confined,
      args: v.object({ specs: v.array(v.object({ ...Named, digest: Maybe, isDeleted: Flag })) }),
      result: v.object({}),
      events: v.object({ ...Named, ...Fulfilment }),
      handle: ({ specs }, call) => waitForSpecs(parts, specs, status, call).then(() => ({})),
    }),

    explain: defineOperation({
      summary: 'Says why a workload is where it is, why not elsewhere, and what it waits for.',
      ...confined,
      args: v.object({ name: Text }),
      result: v.object({
        name: v.string(),
        ...State,
        health: Maybe,
        nodes: v.record(v.string(), v.string()),
        records: v.array(RecordSchema),
      }),
      handle: async ({ name }, call) => (await status(call.signal)).explain(name, call),
    }),

    'audit.list': defineOperation({
      summary: 'Gives the newest records of the audit log, oldest first. The name of a spec as `subject` includes its workloads.',
      ...confined,
      args: v.object({ subject: v.optional(Text), limit: v.optional(upTo(1, 10_000), 50) }),
      result: v.object({ records: v.array(RecordSchema) }),
      async handle({ limit, subject }, { signal, tenant }) {
        const subjects = subject === undefined ? undefined : subjectsOf(parts, subject)
        const accepts = ({ subject: about = '' }: AuditRecord): boolean => (subjects?.has(about) ?? true) && isOwnName(tenant, about)
        return { records: recordsFor(tenant, await audit.list(limit, (subject ?? tenant) === undefined ? undefined : accepts, signal)) }
      },
    }),

    'audit.verify': defineOperation({
      summary: 'Checks the chain of the audit log, and that it still leads through a `head` that was noted earlier.',
      ...reading,
      args: v.object({ head: NotedHead }),
      result: v.object({ records: v.number(), first: v.number(), head: v.string(), problems: v.array(v.string()) }),
      handle: ({ head }, { signal }) => audit.verify(head, signal),
    }),

    'control.pause': defineOperation({
      summary: 'Stops the loop from deciding anything, or resumes it.',
      right: 'administer',
      role: 'admin',
      isChange: false,
      args: v.object({ isPaused: v.boolean() }),
      result: v.object({}),
      async handle({ isPaused }, call) {
        const steps = [isPaused ? putLive('paused', true) : deleteLive('paused'), NEW_VERSION]
        await audit.apply([{ who: whoIs(call), what: isPaused ? 'pause' : 'resume' }], steps, call)
        return {}
      },
    }),
  }
}
