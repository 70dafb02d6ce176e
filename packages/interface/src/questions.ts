import type { NodeId } from './identity.js'

/** Reads a message. It returns undefined if the value is not in the format of this version. */
export type Parser<T> = (value: unknown) => T | undefined

/**
 * Questions and answers over a transport that delivers each message at most once. A question is sent again until it is answered. The
 * responder answers it once and repeats that answer while it remembers it; after that it works the answer out again, so the same
 * question must get the same answer.
 */
export interface RequestClient<Question = unknown> extends Disposable {
  /** Rejects with `ERR_MIGRATION_UNANSWERED` (retryable) after `timeoutMs`, or with `signal.reason`. */
  request(to: NodeId, question: Question, options: { readonly timeoutMs: number; readonly signal?: AbortSignal }): Promise<unknown>
}
