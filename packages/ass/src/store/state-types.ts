import type { NodeId } from '@dwcp/interface'
import type { SharedDocument } from '../documents/document-types.js'

/** `eventual` uses this node's copy at once. `strong` goes through the log of the node's group, and needs a majority of its members. */
export type Consistency = 'eventual' | 'strong'

/** Which of several concurrent values of a field wins. */
export type FieldRule = 'last' | 'largest' | 'smallest'

/** The options of a call that waits. */
export interface WaitOptions {
  readonly signal?: AbortSignal
}

/** The options of a call that goes through the group's log. */
export interface StrongOptions extends WaitOptions {
  readonly consistency: 'strong'
}

/** The options of a call that is answered at once, which is the default. */
export interface EventualOptions {
  readonly consistency?: 'eventual'
}

/** The options of {@link State.map}. */
export interface MapOptions<T> {
  /** The rules are stored with the map, so they hold on every node. @defaultValue the stored rules; `last` for a field without one */
  readonly rules?: unknown extends T ? Readonly<Record<string, FieldRule>> : { readonly [Field in keyof T]?: FieldRule }
}

/** A value, who wrote it and when. The value is undefined for a deletion. */
export type WrittenValue<T> = { readonly author: NodeId; readonly timeMs: number } & (
  | { readonly field?: undefined; readonly value: T | undefined }
  | { readonly field: string; readonly value: unknown }
)

/** A key that `author` has written, with the value that it has now. The value is undefined if the key is deleted. */
export interface MapChange<T> {
  readonly key: string
  readonly value: T | undefined
  readonly author: NodeId
}

/** Something whose changes can be followed, whichever node makes them. A value may be reported more than once. */
export interface Watchable<Change> {
  /** Yields changes from this call on, until the state closes. A slow reader gets only the latest change of each key. */
  watch(options?: WaitOptions): AsyncIterable<Change>
  /** Calls `listener` at once for each change. */
  onChange(listener: (change: Change) => void): Disposable
}

/**
 * A map that every node can read and write. Values are what JSON can hold, and `Uint8Array`; they are copied in and out. Nothing checks
 * that a value from another node is a `T`.
 *
 * Writes throw `TypeError`, `ERR_ASS_TOO_LARGE` and `ERR_ASS_FULL`, which is `retryable` if room comes by itself. Strong calls also reject with `ERR_ASS_NO_GROUP`,
 * `ERR_ASS_GROUP_OUTDATED` and `ERR_ASS_TIMEOUT`.
 */
export interface SharedMap<T> extends Watchable<MapChange<T>>, Iterable<[string, T]> {
  /** Sees every strong write that has resolved, and every write that `flush` has confirmed. */
  get(key: string, options: StrongOptions): Promise<T | undefined>
  get(key: string, options?: EventualOptions): T | undefined
  set(key: string, value: T, options: StrongOptions): Promise<void>
  set(key: string, value: T, options?: EventualOptions): void
  /** Changes some fields of an object, and removes those that are undefined. Concurrent updates of other fields are kept. */
  update(key: string, fields: { readonly [Field in keyof T]?: T[Field] | undefined }): void
  delete(key: string, options: StrongOptions): Promise<void>
  delete(key: string, options?: EventualOptions): void
  has(key: string): boolean
  /** The keys, sorted. */
  keys(): string[]
  entries(options: StrongOptions): Promise<[string, T][]>
  entries(options?: EventualOptions): [string, T][]
  /** Counts the keys. Only those that were written through the group's log take time to count. */
  readonly size: number
  /** The values that were written without knowledge of each other, or none. The next write of the key settles the conflict. */
  conflicts(key: string): WrittenValue<T>[]
  /** How the map is written, as far as this node knows. */
  readonly consistency: Consistency
  /** Switches the map for the whole fleet. All writes of a strong map go through the log, so only members of the group can make them. */
  setConsistency(consistency: Consistency, options?: WaitOptions): Promise<void>
}

/** An entry of an {@link OwnedMap}. */
export interface OwnedEntry<T> {
  readonly owner: NodeId
  readonly key: string
  readonly value: T
}

/** A map in which each node has keys of its own. Every node can read them, and no other node can write them. */
export interface OwnedMap<T> extends Watchable<OwnedEntry<T | undefined>> {
  get(owner: NodeId, key: string): T | undefined
  set(key: string, value: T): void
  delete(key: string): void
  /** The entries of one node, or of all. */
  entries(owner?: NodeId): OwnedEntry<T>[]
}

/** A set of strings. If one node adds a value while another one deletes it, the value stays. */
export interface SharedSet extends Watchable<{ readonly value: string; readonly isPresent: boolean }>, Iterable<string> {
  add(value: string): void
  delete(value: string): void
  has(value: string): boolean
  /** The values, sorted. */
  values(): string[]
  readonly size: number
}

/** A number to which every node can add. Each addition counts once. */
export interface SharedCounter extends Watchable<number> {
  /** @param by - 1 by default. */
  increment(by?: number): void
  decrement(by?: number): void
  get(): number
}

/** One value. Of concurrent writes, `get` gives the last one and `values` all. */
export interface SharedRegister<T> extends Watchable<T | undefined> {
  get(): T | undefined
  values(): WrittenValue<T>[]
  set(value: T): void
  delete(): void
}

/** The options of {@link State.flush}. */
export interface FlushOptions extends WaitOptions {
  /** How many other nodes must store the writes, if the fleet has that many that are not gone and can be reached. @defaultValue 2 */
  readonly copies?: number
}

/** What a node holds, and what is wrong with it. */
export interface StateStatus {
  readonly storedBytes: number
  /** Nodes that were proven to lie. Their writes do not count. */
  readonly excluded: readonly NodeId[]
  /** Why the disk cannot be written now, or what was found damaged at the start. */
  readonly problem: string | undefined
}

/** The state that the nodes of a fleet share. Each type has its own names, and nothing has to be created before it is used. */
export interface State {
  map<T = unknown>(name: string, options?: MapOptions<T>): SharedMap<T>
  ownedMap<T = unknown>(name: string): OwnedMap<T>
  set(name: string): SharedSet
  counter(name: string): SharedCounter
  register<T = unknown>(name: string): SharedRegister<T>
  document<T extends object = Record<string, unknown>>(name: string): SharedDocument<T>
  /** The names of the maps that have keys, sorted. */
  maps(): string[]
  /**
   * Resolves once this node's earlier writes are on its disk and on those of other nodes. Writes of strong maps are then in the log.
   *
   * @returns how many other nodes have confirmed them, which is 0 on a node that is alone.
   * @throws `ERR_ASS_DISK_FULL`, `ERR_ASS_STORAGE`, `ERR_ASS_TIMEOUT`. The writes are not taken back.
   */
  flush(options?: FlushOptions): Promise<{ readonly copies: number }>
  status(): StateStatus
}
