import type { Principal } from '@dwcp/interface'
import type { Right } from '../fleet/rights.js'

/** These options name the caller of an operation and let that caller follow the call. */
export interface OperationCaller {
  /** The peer on whose behalf the call is made, and whose rights are checked. @defaultValue the node's own user, who may do everything */
  readonly principal?: Principal | undefined
  /** Travels with the call to the owner of its workload, and is published on both nodes. At most 256 characters. */
  readonly tenant?: string | undefined
  /** The `traceparent` of W3C Trace Context. It travels like `tenant`. */
  readonly trace?: string | undefined
  /** Cancels the operation. */
  readonly signal?: AbortSignal | undefined
  /** Gets the operation's events. An event that must not be lost waits for the promise that this returns. */
  readonly onEvent?: ((event: object, options: { readonly isDroppable: boolean }) => unknown) | undefined
}

/** An entry of the table of operations. */
export interface OperationDescription {
  readonly name: string
  readonly summary: string
  readonly right: Right
  /** Whether a node passes the operation on to the owner of its `workload`. */
  readonly isForwarded: boolean
  /** The valibot schema of the arguments. It can be converted to JSON Schema. */
  readonly args: object
  /** The valibot schema of the result, which may have further fields. It can be converted to JSON Schema. */
  readonly result: object
}

/** What a node can be told to do by name, with JSON for arguments and result (docs/reference/node-operations.md). */
export interface NodeOperations {
  list(): readonly OperationDescription[]
  /** @throws `ERR_CORE_OPERATION` for an unknown name or wrong arguments, `ERR_CORE_DENIED`, and the errors of the operation. */
  call(name: string, args?: Readonly<Record<string, unknown>>, caller?: OperationCaller): Promise<unknown>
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
