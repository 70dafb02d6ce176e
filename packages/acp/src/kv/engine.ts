import { SharedAbort } from '@dwcp/base'
import type { KvSettings } from './access.js'
import type { Command, Query } from './command.js'
import { KvError } from './kv-error.js'
import type { Reply } from './reply.js'
import type { Selection } from './selection.js'
import type { KvChanges } from './watch.js'

/** The size of a store, and how much of its history is kept. */
export interface KvStatus {
  readonly revision: number
  /** The oldest revision that can be read. Undefined over etcd, which does not tell it. */
  readonly keptRevision: number | undefined
  /** The bytes in use, of `storeBytesMax`. Over etcd, the size of its database. */
  readonly storeBytes: number
  readonly leases: number
  /** Undefined over etcd, which has its own settings. */
  readonly settings: KvSettings | undefined
}

export interface Signalled {
  readonly signal?: AbortSignal
}

/** Where a `Kv` keeps its data: in a replicated log, or in etcd. All calls end when their `signal` aborts. */
export abstract class Engine {
  readonly #closed = new SharedAbort()
  /** Aborts when the engine is closed. */
  readonly signal: AbortSignal = this.#closed.signal

  abstract submit(command: Command, roles: readonly string[], signal?: AbortSignal): Promise<Reply>
  abstract read(query: Query, options: { readonly stale?: boolean; readonly signal?: AbortSignal }): Promise<Reply>
  /** Without `from`, it yields what comes after the latest revision that is known here. */
  abstract watch(selection: Selection, from: number | undefined, roles: readonly string[], signal?: AbortSignal): AsyncIterable<KvChanges>
  abstract status(signal?: AbortSignal): Promise<KvStatus>
  /** Without `revision`, it backs up the latest one. */
  abstract backup(revision: number | undefined, roles: readonly string[], signal?: AbortSignal): AsyncIterable<Uint8Array>
  /** Resolves when all changes from before the call are known here. */
  abstract catchUp(signal?: AbortSignal): Promise<void>

  close(): void {
    this.#closed.abort(new KvError('ERR_KV_CLOSED', 'this store was closed here: open it again'))
  }

  /** Aborts with the caller's signal, or when the engine is closed. */
  protected either(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined ? this.signal : AbortSignal.any([signal, this.signal])
  }
}
