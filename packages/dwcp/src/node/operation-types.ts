import { checkObject } from '@dwcp/base'
import type { Principal } from '@dwcp/interface'
import type { Right } from '../fleet/rights.js'
import type { JobKind } from '../jobs/job-types.js'

/** The roles of callers from afar. Each may do all that those before it may. */
export const ROLES = ['viewer', 'caller', 'deployer', 'admin'] as const

/** What a caller from afar may do: read, call workloads, start and end them, or everything. */
export type Role = (typeof ROLES)[number]

/** These options name the caller of an operation and let that caller follow the call. */
export interface OperationCaller {
  /** The peer on whose behalf the call is made, and whose rights are checked. @defaultValue the node's own user, who may do everything */
  readonly principal?: Principal | undefined
  /** The person or token behind the call, as the audit log names it. @defaultValue the node's own user */
  readonly user?: string | undefined
  /** The role of a caller from afar, who can call only operations that name a role, and never names a file of the node. */
  readonly role?: Role | undefined
  /**
   * With a `role`, the caller is confined to this tenant. It travels with the call to the owner of its workload, and is published on both
   * nodes. At most 256 characters.
   */
  readonly tenant?: string | undefined
  /** The `traceparent` of W3C Trace Context. It travels like `tenant`. */
  readonly trace?: string | undefined
  /** Cancels the operation. */
  readonly signal?: AbortSignal | undefined
  /** Whether the `reason` of `signal` says only that the caller has left. The call then ends, and a job goes on. @defaultValue it never does */
  readonly keepsJob?: ((reason: unknown) => boolean) | undefined
  /**
   * Gets the operation's events. An event that must not be lost waits for the promise that this returns, and the call fails with it.
   * For any other event, a fault is logged.
   */
  readonly onEvent?: ((event: object, options: { readonly isDroppable: boolean }) => unknown) | undefined
  /** Is never called, since an unknown argument is refused. Programs for 3.4.0 give it. */
  readonly onWarning?: ((warning: string) => void) | undefined
  /** Makes the node to which the call is forwarded refuse an argument that its version does not know. @defaultValue false */
  readonly isStrict?: boolean | undefined
  /** The query of the request that has brought the call. One that names an argument is refused, since it would be ignored. */
  readonly query?: string | undefined
}

/** The result of a call with `dryRun` to an operation that has a `preview`. */
export interface DryRun {
  readonly isDryRun: true
  /** One sentence for each thing that the call would do. */
  readonly effects: readonly string[]
  /** Present if the operation takes it as an argument. It then refuses if what the dry run has found has changed. */
  readonly basis?: string
}

/** An entry of the table of operations. */
export interface OperationDescription {
  readonly name: string
  readonly summary: string
  readonly right: Right
  /** The least role that may call it from afar. Absent if none may. */
  readonly role?: Role | undefined
  /** Present if the callers of a tenant may call it. */
  readonly tenants?: 'confined' | undefined
  /** Whether a node passes the operation on to the owner of its `workload`. */
  readonly isForwarded: boolean
  /** The arguments that nodes of a released version would ignore. */
  readonly newArguments?: readonly string[] | undefined
  /** Whether it is a job, so that a client may repeat it with the same `key`. */
  readonly isJob?: boolean | undefined
  /** Whether it only reads, so that a client may repeat it. */
  readonly isRead?: boolean | undefined
  /** Whether its result with `dryRun` is a {@link DryRun}. */
  readonly hasPreview?: boolean | undefined
  /** The valibot schema of the arguments. It can be converted to JSON Schema. */
  readonly args: object
  /** The valibot schema of the result, which may have further fields. It can be converted to JSON Schema. */
  readonly result: object
  /** The valibot schema of its events, if it sends any. It can be converted to JSON Schema. */
  readonly events?: object | undefined
}

/** A valibot schema whose output is `T`. */
export interface OperationSchema<T> {
  readonly '~types'?: { readonly output: T } | undefined
}

/** The caller of an operation, as its handler sees it. */
export interface OperationCall extends Pick<OperationCaller, 'principal' | 'tenant' | 'trace' | 'user' | 'role'> {
  /** Aborts when the caller cancels or disconnects. That of a job aborts only when the job is cancelled. */
  readonly signal: AbortSignal
  /** Sends a progress event, which is dropped while the caller does not read. */
  readonly emit: (event: object) => void
  /** Sends an event that must not be dropped, and waits while the caller does not read. */
  readonly send: (event: object) => Promise<void>
}

/** An operation that a package above this one adds to the table of a node. */
export interface AddedOperation<Args = unknown, Result = unknown> {
  /** What it does, for the reference. */
  readonly summary: string
  readonly right: Right
  /** The least role that may call it from afar. Give none if its arguments name a path. @defaultValue none may */
  readonly role?: Role
  /** Promises that, for a call with a `tenant`, it shows and changes only what is that tenant's. @defaultValue no tenant may call it */
  readonly tenants?: 'confined'
  /** An argument that is nearly one of these is refused. Any other unknown one is ignored with a warning. */
  readonly args: OperationSchema<Args>
  /**
   * The arguments that were added after the operation was released. A call that gives one, other than as `false`, is never carried out by
   * a node that lacks it. They must have no default in `args`.
   */
  readonly newArguments?: readonly string[]
  /** Refuses the name of a spec with `count` as the argument `workload`, and lists the workloads of that spec. @defaultValue false */
  readonly needsOneWorkload?: boolean
  /** Says what the call would destroy, and refuses what `handle` would. With it, the operation has the argument `dryRun`. */
  preview?(args: Args, call: OperationCall): Promise<readonly string[] | Omit<DryRun, 'isDryRun'>>
  /** Makes each call a job (docs/operating/follow-jobs.md), and adds the argument `key`. Its result must be an object. @defaultValue none is */
  readonly job?: { readonly kind: JobKind }
  readonly result: OperationSchema<Result>
  /** What it gives to `emit` and `send`, for the types of clients. @defaultValue it sends no events */
  readonly events?: OperationSchema<object>
  /** Whether a call changes anything. @defaultValue true, unless the right is `view` or `request` */
  readonly isChange?: boolean | { check(args: Args): boolean }['check']
  /** Whether it only reads, so that a client may repeat it. @defaultValue true if the right is `view` */
  readonly isRead?: boolean
  /** The arguments that may be recorded. @defaultValue those that name things, such as `workload`, `name` and `to` */
  readonly audited?: readonly string[]
  handle(args: Args, call: OperationCall): Promise<ReadonlyResult<Result>>
}

/** A result may be read-only where its schema is not. */
export type ReadonlyResult<T> = T extends object ? { readonly [Key in keyof T]: ReadonlyResult<T[Key]> } : T

/** A call that has changed something, or has tried to. */
export interface OperationChange {
  readonly operation: string
  /** The arguments that may be recorded. They never have a secret or a payload. */
  readonly args: Readonly<Record<string, unknown>>
  readonly caller: OperationCaller
  /** Present if the call was a job, and has succeeded. */
  readonly result?: unknown
  /** Present if the call has failed. It may have had an effect all the same. */
  readonly error?: unknown
}

/** Has the compiler check a handler against its schemas. */
export function defineOperation<Args, Result>(entry: AddedOperation<Args, Result>): AddedOperation {
  checkObject('entry', entry)
  return entry
}

/** What a node can be told to do by name, with JSON for arguments and result (docs/reference/node-operations.md). */
export interface NodeOperations {
  list(): readonly OperationDescription[]
  /** @throws `ERR_CORE_OPERATION` for an unknown name or wrong arguments, `ERR_CORE_DENIED`, and the errors of the operation. */
  call(name: string, args?: Readonly<Record<string, unknown>>, caller?: OperationCaller): Promise<unknown>
  /** Adds operations until the result is disposed. Other nodes cannot call them. @throws RangeError if a name is taken. */
  add(operations: Readonly<Record<string, AddedOperation>>): Disposable
  /** Tells of each change that is commanded on this node. Its caller gets the result when the listener is done, which must not throw. */
  onChange(listener: (change: OperationChange) => unknown): Disposable
}

/** What the tracing channel `dwcp:operation` of `node:diagnostics_channel` publishes for each call. It never has the arguments. */
export interface OperationTrace extends Pick<OperationCaller, 'principal' | 'tenant' | 'trace'> {
  /** The node that was called. */
  readonly node: string
  readonly operation: string
  readonly workload?: string | undefined
  /** Present once the call has failed. */
  readonly error?: unknown
}
