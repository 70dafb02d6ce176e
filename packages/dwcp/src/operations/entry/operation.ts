import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetRequest } from '../../fleet/fleet-messages.js'
import type { JobFacts, JobOutcome, JobRecord } from '../../jobs/job-types.js'
import type { FleetParts } from '../../node/node-fleet.js'
import type { DwcpNode } from '../../node/node-options.js'
import type { ProgramParts } from '../../node/node-programs.js'
import type { AddedOperation, OperationCall, ReadonlyResult } from '../../node/operation-types.js'
import type { NodeContext, Runtime } from '../../node/runtime.js'
import type { Expected } from '../../workload-uids.js'
import { isObjectSchema, withDryRun } from './dry-run.js'
import { withExpectations } from './expectations.js'
import { JobKey } from './schemas.js'

/** The parts of a node that its operations work with. */
export interface OperationParts {
  readonly node: DwcpNode
  readonly context: NodeContext
  readonly runtime: Runtime
  readonly fleet: FleetParts
  readonly programs: ProgramParts
}

/** What an operation can use while it runs. It can send only the events that its entry declares. */
export interface OperationContext<Event = never> extends OperationParts, Omit<OperationCall, 'emit' | 'send'> {
  /** Sends a progress event, which is dropped while the caller does not read. */
  readonly emit: (event: Event) => void
  /** Sends an event that must not be dropped, and waits while the caller does not read. */
  readonly send: (event: Event) => Promise<void>
  /** Whether the caller takes events. Only then do other nodes send theirs. */
  readonly isFollowed: boolean
  /** Present if the order names the `uid` or the `expectedNode` of its workload. */
  readonly expected?: Expected | undefined
  /** Stores what a job is about to do, for its `settle`. */
  readonly note: (facts: JobFacts) => Promise<void>
}

/** Carries an order out on this node or on another. For an operation with `job`, each makes it a job. */
export interface Carrier {
  readonly here: (work: (context: OperationContext<object>) => Promise<unknown>) => Promise<unknown>
  readonly there: (node: NodeId, request: FleetRequest) => Promise<unknown>
}

/** How an operation is a job. A job runs on the node that does its work, so that it does not depend on the one that was called. */
export interface JobRules<Args = unknown> extends Pick<JobRecord, 'kind'> {
  /** Chooses that node, unless the operation is forwarded. @defaultValue the one that is called */
  route?(args: Args, context: OperationContext, carrier: Carrier): Promise<unknown>
  /** Finds the outcome of a job whose node has died. @returns undefined if that cannot be proven */
  settle?(record: JobRecord, parts: OperationParts): Promise<JobOutcome | undefined>
}

/** An entry of the table. */
export interface Operation<Args = unknown, Result = unknown, Event = object>
  extends Omit<AddedOperation<Args, Result>, 'events' | 'handle' | 'preview'> {
  /** The names that a call has refused in its result, and not with an error. If there are any, it is recorded as failed. */
  refusedIn?(result: Result): readonly string[] | undefined
  readonly args: v.GenericSchema<unknown, Args>
  readonly result: v.GenericSchema<unknown, Result>
  readonly events?: v.GenericSchema<unknown, Event>
  readonly job?: JobRules<NoInfer<Args>>
  /**
   * Present if it takes `uid` and `expectedNode`. They are checked `here` before its handler runs, or the handler checks `expected` of its
   * context. @defaultValue `'here'` with `forwarding`
   */
  readonly expects?: 'here' | 'by itself'
  /** Present if the owner of the argument `workload` carries it out. */
  readonly forwarding?: {
    /** Whether it is also for a workload that is off. The node with the newest disks then carries it out. */
    readonly isForOff?: boolean
    /** Whether the node that is asked carries it out itself, since the name has no owner. */
    needsNoOwner?(workload: WorkloadId, context: OperationContext): boolean
    /** Another node that carries it out for such a name. */
    inPlaceOfOwner?(workload: WorkloadId, context: OperationContext): Promise<NodeId | undefined>
    /** Makes the call to the owner, for which `PEER_CALLS` must name this operation. */
    request(args: Args, context: OperationContext, owner: NodeId): Promise<FleetRequest>
    /** Whether this node's view of the fleet shows the result. The caller waits a moment for that. */
    isPublished?(result: Result, context: OperationContext & { readonly owner: NodeId; readonly workload: WorkloadId }): boolean
  }
  preview?(args: Args, context: OperationContext): ReturnType<NonNullable<AddedOperation['preview']>>
  handle(args: Args, context: OperationContext<NoInfer<Event>>): Promise<ReadonlyResult<Result>>
}

export type Operations = Readonly<Record<string, Operation>>

type Access = Pick<Operation, 'right' | 'role'> & { readonly isChange?: false; readonly isRead?: boolean }

// Who may call an operation: the right that a peer needs, and the least role of a caller from afar.
export const VIEW: Access = { right: 'view', role: 'viewer' }
export const DEPLOY: Access = { right: 'deploy', role: 'deployer' }
export const ADMINISTER: Access = { right: 'administer', role: 'admin' }
/** Only an administrator may see what it gives, but it changes nothing that the audit log would record. */
export const INSPECT: Access = { ...ADMINISTER, isChange: false, isRead: true }

/** Has the compiler check a handler against its schemas. An operation refuses the name of a spec, unless it says that it can take one. */
export function operation<Args, Result, Event extends object = never>(entry: Operation<Args, Result, Event>): Operation {
  return withExpectations(completed({ needsOneWorkload: true, ...entry }))
}

/** Gives an entry the arguments `dryRun` and `key`, where it takes them. @throws TypeError if its arguments are not an object. */
export function completed(entry: Operation): Operation {
  const { args, job, newArguments = [] } = entry
  if (job === undefined) return withDryRun(entry)
  if (!isObjectSchema(args) || 'key' in args.entries)
    throw new TypeError('a job needs an object schema as args, without a "key" of its own')
  return withDryRun({ ...entry, args: v.object({ ...args.entries, key: JobKey }), newArguments: [...newArguments, 'key'] })
}

/** @throws `ERR_CORE_OPERATION`, which names the first argument that is wrong. */
export function parseArguments<Args>(schema: v.GenericSchema<unknown, Args>, args: unknown): Args {
  const parsed = v.safeParse(schema, args, { abortEarly: true })
  if (parsed.success) return parsed.output
  const [issue] = parsed.issues
  const name = v.getDotPath(issue)
  if (name === null) throw operationError('the arguments must be an object')
  throw operationError(
    issue.input === undefined ? `"${name}" is missing` : `"${name}" has an invalid value: ${issue.message.slice(0, 160)}`,
  )
}

/** @throws `ERR_CORE_OPERATION` if the caller takes no events, although the operation tells nothing in another way. */
export function requireFollower(name: string, { isFollowed }: Pick<OperationContext, 'isFollowed'>): void {
  if (!isFollowed) throw operationError(`"${name}" answers only with events, and this call takes none`)
}

export const operationError = (message: string): DwcpError => new DwcpError('ERR_CORE_OPERATION', message)
