// What the batches of batch-messages.ts hold. It stands apart, since published declarations must not name the private @dwcp/base.
import type { WorkloadId } from '@dwcp/interface'

/** For whom a request is made. */
export interface RequestLabels {
  /** The user or account, in at most 256 characters. The node passes it on as the client gives it. */
  readonly tenant?: string | undefined
  /** The `traceparent` header of W3C Trace Context. */
  readonly traceparent?: string | undefined
}

/** The name and number under which a workload knows a request, whichever client sends it. */
export interface NamedCaller {
  /** Whoever knows the name can get the last answers to it, so it should be hard to guess. It has at most 256 characters. */
  readonly name: string
  /** Grows with each request under this name, from 1. */
  readonly sequence: number
  /** Requests that are open at once need a lane each, and a repetition needs the same one. @defaultValue 1 */
  readonly lane?: number
}

export interface Call extends RequestLabels {
  /** Grows with each request of the client. The result repeats it. */
  readonly sequence: number
  readonly lane: number
  /** The sequence of the request that must begin before this one, or 0. */
  readonly order: number
  /** Whether a node may have taken this request before. */
  readonly isRepeated: boolean
  /** If it is present, `lane` and `order` are those of this caller. */
  readonly named?: Omit<NamedCaller, 'lane'> | undefined
  readonly payload: Uint8Array
}

export interface Calls {
  /** Tells the clients of one name apart. */
  readonly instance: string
  readonly workload: WorkloadId
  readonly calls: readonly Call[]
  /** The mark that came with the client's last results. */
  readonly mark?: string | undefined
}

export interface Results {
  readonly workload: WorkloadId
  readonly results: readonly Result[]
  /** How far a durable workload has come. */
  readonly mark?: string | undefined
}

export interface Refusal {
  readonly code: string
  readonly message: string
}

export type Result = { readonly sequence: number } & Outcome

export type Outcome =
  | { readonly kind: 'answer'; readonly payload: Uint8Array }
  | ({ readonly kind: 'refused' } & Refusal)
  /** Both ask for the request again. It was not taken, or may have been taken. */
  | { readonly kind: 'returned' | 'interrupted' }
  /** The program has put the request aside. Its result is still to come. */
  | { readonly kind: 'held' }
