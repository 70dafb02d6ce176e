import { wrongType } from '@dwcp/base'
import { isFields } from '../crdt/value.js'
import { spaceOf } from '../spaces.js'
import type { Maps, MapWrite } from './maps.js'
import type {
  Consistency,
  EventualOptions,
  MapChange,
  SharedMap,
  StrongOptions,
  WaitOptions,
  Watchable,
  WrittenValue,
} from './state-types.js'
import { declared, type Store, signalOf } from './store.js'

type CallOptions = StrongOptions | EventualOptions | undefined

export class MapHandle<T> implements SharedMap<T> {
  readonly #maps: Maps
  readonly #name: string
  readonly #changes: Watchable<MapChange<T>>

  constructor(store: Store, maps: Maps, name: string) {
    this.#maps = maps
    this.#name = name
    this.#changes = store.watchable(spaceOf('map', name), (key, author) => ({ key, value: this.get(key), author }))
  }

  get(key: string, options: StrongOptions): Promise<T | undefined>
  get(key: string, options?: EventualOptions): T | undefined
  get(key: string, options?: CallOptions): unknown {
    if (!isStrong(options)) return this.#maps.get(this.#name, key)
    return this.#maps.readBarrier(this.#name, key, options.signal).then(() => this.#maps.getConfirmed(this.#name, key))
  }

  set(key: string, value: T, options: StrongOptions): Promise<void>
  set(key: string, value: T, options?: EventualOptions): void
  set(key: string, value: T, options?: CallOptions): unknown {
    return this.#write(key, { value }, options)
  }

  update(key: string, fields: unknown): void {
    if (!isFields(fields)) throw new TypeError('update takes a plain object with the fields to change')
    if (Object.keys(fields).length > 0) this.#maps.write(this.#name, key, { fields })
  }

  delete(key: string, options: StrongOptions): Promise<void>
  delete(key: string, options?: EventualOptions): void
  delete(key: string, options?: CallOptions): unknown {
    return this.#write(key, 'delete', options)
  }

  has(key: string): boolean {
    return this.#maps.has(this.#name, key)
  }

  keys(): string[] {
    return this.#maps.keys(this.#name)
  }

  entries(options: StrongOptions): Promise<[string, T][]>
  entries(options?: EventualOptions): [string, T][]
  entries(options?: CallOptions): unknown {
    const list = (read: 'get' | 'getConfirmed'): unknown[] => this.#maps.entries(this.#name, read)
    return isStrong(options) ? this.#maps.readBarrier(this.#name, undefined, options.signal).then(() => list('getConfirmed')) : list('get')
  }

  get size(): number {
    return this.#maps.size(this.#name)
  }

  conflicts(key: string): WrittenValue<T>[] {
    return declared(this.#maps.conflicts(this.#name, key))
  }

  get consistency(): Consistency {
    return this.#maps.consistency(this.#name)
  }

  setConsistency(consistency: Consistency, options?: WaitOptions): Promise<void> {
    return this.#maps.switchTo(this.#name, checked(consistency), signalOf(options))
  }

  watch(options?: WaitOptions): AsyncIterable<MapChange<T>> {
    return this.#changes.watch(options)
  }

  onChange(listener: (change: MapChange<T>) => void): Disposable {
    return this.#changes.onChange(listener)
  }

  [Symbol.iterator](): Iterator<[string, T]> {
    return this.entries().values()
  }

  #write(key: string, write: MapWrite, options: CallOptions): unknown {
    return isStrong(options) ? this.#maps.writeStrongly(this.#name, key, write, options.signal) : this.#maps.write(this.#name, key, write)
  }
}

/** The bare word "strong" in place of the options must not pass for "eventual" either. */
function isStrong(options: CallOptions): options is StrongOptions {
  if (typeof options === 'string') throw wrongType('options', 'an object', options)
  return checked(options?.consistency ?? 'eventual') === 'strong'
}

/** A misspelt "strong" must not pass for "eventual". */
function checked(consistency: unknown): Consistency {
  if (consistency === 'eventual' || consistency === 'strong') return consistency
  throw wrongType('consistency', '"eventual" or "strong"', consistency)
}
