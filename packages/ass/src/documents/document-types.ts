import type { NodeId } from '@dwcp/interface'

/** The keys and indexes that lead from the top of a document to one of its values. */
export type DocumentPath = readonly (string | number)[]

/** A change that has arrived and is not part of the document. */
export interface RefusedChange {
  readonly author: NodeId
  readonly reason: string
}

/**
 * A small JSON document that several nodes edit at the same time. It starts as `{}`. Calls are carried out in the order in which they are made.
 * Each may reject with `ERR_ASS_DOCUMENT_LIMIT`, which leaves the document as it was.
 */
export interface SharedDocument<T extends object = Record<string, unknown>> {
  /** Returns a copy of the document with all changes that this node has. */
  read(): Promise<Partial<T>>
  /**
   * Lets `edit` alter a draft, and stores what it altered as one change. `edit` must be synchronous.
   * @returns The document after the change.
   * @throws TypeError if the draft holds something that is not JSON, or the key `__proto__`.
   */
  change(edit: (draft: Partial<T>) => void): Promise<Partial<T>>
  /** Edits the string at `path` as collaborative text, whose concurrent edits merge character by character. A missing text starts empty. */
  editText(path: string | DocumentPath, edit: (text: string) => string): Promise<Partial<T>>
  /** Yields the document now and whenever it differs, until the state closes. A slow reader skips versions. Rejects with the signal's reason. */
  watch(options?: { readonly signal?: AbortSignal }): AsyncIterable<Partial<T>>
  /** Lists the changes that were refused, and those that wait for a change that they build on. */
  refused(): Promise<readonly RefusedChange[]>
}

/** The limits of the thread in which a node merges its documents. */
export interface DocumentLimits {
  /** How long one step may take. @defaultValue 30,000 */
  readonly timeoutMs?: number
  /** The limit of the thread's heap, and also that of its WebAssembly memory. @defaultValue 256 MiB */
  readonly memoryBytes?: number
}

/** A change as it travels, with its verified author. */
export interface AuthoredChange {
  readonly author: NodeId
  readonly bytes: Uint8Array
}

/** Stores and spreads the changes of one document. The document depends only on the set that `list` returns, which may also shrink. */
export interface ChangeLog {
  /** Stores a change of this node, which `list` returns from then on. `key` is unique, and `bytes` are at most 60,000. */
  append(key: string, bytes: Uint8Array): void
  list(): Iterable<AuthoredChange>
  /** Calls the listener when `list` may return something else, also after `append`. */
  onChange(listener: () => void): Disposable
}
