import { isUint8Array } from 'node:util/types'
import { checkString } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { Space } from '../crdt/write.js'
import type { ChangeLog } from '../documents/document-types.js'
import type { OwnedMap, SharedCounter, SharedRegister, SharedSet } from './state-types.js'
import { declared, type Store } from './store.js'

/** Counters and registers have only this key. */
const ONLY_KEY = ''

export function ownedMap<T>(store: Store, { name }: Space): OwnedMap<T> {
  const { replica } = store
  const own = { name, owner: store.options.self }
  const get = (owner: NodeId, key: string): T => declared(replica.get({ name, owner: checkedOwner(owner) }, key))
  return {
    ...store.watchable(own, (key, owner) => ({ owner, key, value: get(owner, key) })),
    get,
    set: (key, value) => store.writable.set(own, key, value),
    delete: (key) => store.writable.delete(own, key),
    entries: (only) =>
      (only === undefined ? replica.owners(name).toSorted() : [checkedOwner(only)]).flatMap((owner) =>
        replica.keys({ name, owner }).map((key) => ({ owner, key, value: get(owner, key) })),
      ),
  }
}

export function sharedSet(store: Store, space: Space): SharedSet {
  const has = (value: string): boolean => store.replica.has(space, value)
  const values = (): string[] => store.replica.keys(space)
  return {
    ...store.watchable(space, (value) => ({ value, isPresent: has(value) })),
    add: (value) => store.writable.set(space, value, true),
    delete: (value) => store.writable.delete(space, value),
    has,
    values,
    get size() {
      return store.replica.size(space)
    },
    [Symbol.iterator]: () => values().values(),
  }
}

export function sharedCounter(store: Store, space: Space): SharedCounter {
  const get = (): number => store.replica.count(space, ONLY_KEY)
  return {
    ...store.watchable(space, get),
    get,
    increment: (by = 1) => store.writable.increment(space, ONLY_KEY, by),
    decrement: (by = 1) => store.writable.increment(space, ONLY_KEY, typeof by === 'number' ? 0 - by : by),
  }
}

export function sharedRegister<T>(store: Store, space: Space): SharedRegister<T> {
  const get = (): T | undefined => declared(store.replica.get(space, ONLY_KEY))
  return {
    ...store.watchable(space, get),
    get,
    values: () => declared(store.replica.versions(space, ONLY_KEY)),
    set: (value) => store.writable.set(space, ONLY_KEY, value),
    delete: () => store.writable.delete(space, ONLY_KEY),
  }
}

/** Keeps the changes of a document in an owned map, so that no node can replace those of another. */
export function changeLog(store: Store, space: Space): ChangeLog {
  const changes = ownedMap<unknown>(store, space)
  return {
    append: (key, bytes) => changes.set(key, bytes),
    list: () => changes.entries().flatMap(({ owner, value }) => (isUint8Array(value) ? { author: owner, bytes: value } : [])),
    onChange: (listener) => changes.onChange(listener),
  }
}

function checkedOwner(owner: NodeId): NodeId {
  // A number finds nothing, as with keys.
  if (typeof owner !== 'number') checkString('owner', owner)
  return owner
}
