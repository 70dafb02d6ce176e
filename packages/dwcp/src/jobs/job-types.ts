import { hash } from 'node:crypto'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'

export const JOB_KINDS = ['move', 'drain', 'snapshot', 'clone', 'backup', 'restore', 'failover', 'loss'] as const
export const JOB_STATES = ['running', 'succeeded', 'failed', 'cancelled', 'interrupted'] as const

/** What a job does. A `failover` and a `loss` are incidents: nobody has ordered them, and they are recorded as ended. */
export type JobKind = (typeof JOB_KINDS)[number]

/**
 * How a job does. `interrupted` says that a node has died or stopped answering, and that nobody can prove how far the job has come. It is
 * the only end that can still change, if that node comes back with the outcome.
 */
export type JobState = (typeof JOB_STATES)[number]

/** An order that goes on without its caller, or an incident (docs/operating/follow-jobs.md). */
export interface Job {
  readonly id: string
  readonly kind: JobKind
  readonly state: JobState
  /** The node that carries it out. For a failover that is the new owner, and for a loss the node that had the workload. */
  readonly node: NodeId
  readonly workload?: WorkloadId
  /** The operation that has ordered it. An incident has none. */
  readonly operation?: string
  /** The arguments that name things, such as `to`. A failover has `from` and `to`. */
  readonly args: Readonly<Record<string, unknown>>
  /** Who has ordered it, as the audit log names them. Absent for the node's own user. */
  readonly user?: string
  readonly key?: string
  /** In ms since 1970. */
  readonly startedMs: number
  readonly endedMs?: number
  /** The last event of its operation, while it runs. */
  readonly progress?: Readonly<Record<string, unknown>>
  /** The result of its operation, if it has succeeded. */
  readonly result?: Readonly<Record<string, unknown>>
  /** Why it has not succeeded. */
  readonly error?: { readonly code: string; readonly message: string }
}

/** What a job notes before a step, so that its outcome can be found if its node dies. */
export interface JobFacts {
  /** The node that a workload is sent to, and the workload's epoch before that. */
  readonly to?: NodeId
  readonly epoch?: number
  /** The one other node that decides the outcome in the place of a dead one. */
  readonly witness?: NodeId
  /** Only the witness sets this. */
  readonly hasArrived?: boolean
  /** The name of the snapshot that the job's own node is about to store. */
  readonly snapshot?: string
}

/** What a node is told of a job that it is to carry out. `digest` stands for the operation and all of its arguments. */
export interface JobTicket extends Pick<Job, 'args' | 'id' | 'key' | 'kind' | 'operation' | 'user' | 'workload'> {
  readonly digest?: string
  readonly role?: 'viewer' | 'caller' | 'deployer' | 'admin'
  /** The tenant to which its caller is confined. */
  readonly tenant?: string
}

/** A job as nodes store it and tell each other. */
export interface JobRecord extends Job, JobTicket {
  /** Counts the notes of its facts. */
  readonly revision?: number
  readonly facts?: JobFacts
  readonly error?: NonNullable<Job['error']> & { readonly retryable?: boolean; readonly details?: Readonly<Record<string, unknown>> }
}

/** How a job has ended. */
export type JobOutcome = Pick<JobRecord, 'error' | 'result' | 'state'>

const Text = v.exactOptional(v.string())
const Amount = v.exactOptional(v.number())
const Flag = v.exactOptional(v.boolean())
const Fields = v.record(v.string(), v.unknown())
const Ticket = v.object({
  id: v.string(),
  kind: v.picklist(JOB_KINDS),
  workload: Text,
  operation: Text,
  args: Fields,
  user: Text,
  key: Text,
  digest: Text,
  role: v.exactOptional(v.picklist(['viewer', 'caller', 'deployer', 'admin'])),
  tenant: Text,
})

export const JobTicketSchema: v.GenericSchema<JobTicket> = Ticket

export const JobRecordSchema: v.GenericSchema<JobRecord> = v.object({
  ...Ticket.entries,
  state: v.picklist(JOB_STATES),
  node: v.string(),
  startedMs: v.number(),
  endedMs: Amount,
  revision: Amount,
  facts: v.exactOptional(v.object({ to: Text, epoch: Amount, witness: Text, hasArrived: Flag, snapshot: Text })),
  progress: v.exactOptional(Fields),
  result: v.exactOptional(Fields),
  error: v.exactOptional(v.object({ code: v.string(), message: v.string(), retryable: Flag, details: v.exactOptional(Fields) })),
})

/** Each node makes the same text of the same values, which is how a key finds its job on any of them. */
export const digestOf = (...values: readonly unknown[]): string => hash('sha256', JSON.stringify(values)).slice(0, 20)

/** The id of a job on a tenant's workload begins with that tenant, so that a user with roles in several is asked in the right one. */
export const jobId = (workload: WorkloadId | undefined, digest: string): string => (workload?.match(/^[^/]+\//)?.[0] ?? '') + digest

/** The digest in an id. */
export const digestIn = (id: string): string => id.slice(id.lastIndexOf('/') + 1)

/** The id of an incident. All nodes that notice it make the same one. Outside a group, only `uid` tells namesakes apart. */
export const incidentId = (kind: 'failover' | 'loss', workload: WorkloadId, node: NodeId, epoch: number, uid?: string): string =>
  jobId(workload, digestOf(kind, workload, node, epoch, uid))
