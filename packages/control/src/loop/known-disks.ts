// A wiped host withdraws its disks as if they had been deleted, and the group's log does not say that a name was a machine's. So the store
// marks each machine that has had disks. Only an order to give them up takes the mark away.
import type { TransactionStep } from '@dwcp/core/consensus'
import * as v from 'valibot'
import { deleteLive, isAtRevision, LIVE, NEW_VERSION, putLive, type Store } from '../store/store.js'
import type { Parts } from './parts.js'

type DiskParts = Pick<Parts, 'node' | 'store'>

const MARKS = 'had-disks/'
/** The disks of each name that were to be deleted while their nodes were silent. Such a node cannot withdraw what it has published. */
const GIVEN_UP = 'given-up-disks/'
const GIVEN_UP_MAX = 100
const Texts = v.array(v.string())
/** A transaction has at most 128 steps. */
const STEPS_MAX = 100

export const hadDisks = (store: Store, name: string): boolean => store.get(MARKS + name) !== undefined

export const markedMachines = (store: Store): readonly string[] => store.under(MARKS).map(([name]) => name)

/** Marks the chosen ones of the machines that have disks. */
export function markDisks({ node, store }: DiskParts, isChosen: (name: string, home: string) => boolean): Promise<void> {
  const due = node.backups.machines.list().filter((one) => one.sizeBytes !== 0 && !hadDisks(store, one.id) && isChosen(one.id, one.node))
  return write(
    store,
    due.map(({ id }) => putLive(MARKS + id, true)),
  )
}

export function forgetDisks(store: Store, names: readonly string[]): Promise<void> {
  return write(
    store,
    names.flatMap((name) => (hadDisks(store, name) ? [deleteLive(MARKS + name)] : [])),
  )
}

export function givenUpDisks(store: Store, name: string): readonly string[] {
  const value = store.get(GIVEN_UP + name)?.value
  return value !== undefined && v.is(Texts, value) ? value : []
}

export async function giveUpDisks(store: Store, name: string, disks: readonly string[]): Promise<void> {
  const key = GIVEN_UP + name
  // A try fails only because another deletion has written its own note, which must stay.
  for (let isNoted = false; !isNoted; await store.sync(undefined)) {
    const note = putLive(key, [...new Set([...givenUpDisks(store, name), ...disks])].slice(-GIVEN_UP_MAX))
    const unchanged = isAtRevision(LIVE + key, store.get(key)?.revision)
    isNoted = (await store.use(undefined, (kv, options) => kv.txn([note, NEW_VERSION], { ...options, if: [unchanged] }))).succeeded
  }
}

/** Each node marks the disks that it has. The leader's news of them may be older than their deletion, and would mark them again. */
export async function markOwnDisks(parts: DiskParts): Promise<void> {
  if (parts.store.revision >= 0) await markDisks(parts, (_name, home) => home === parts.node.id)
}

/** Marks the durable machines, which a node of 3.4.0 leaves to the leader, and forgets a machine whose name a program has taken. */
export async function tendMarks(parts: DiskParts): Promise<void> {
  const { node, store } = parts
  await markDisks(parts, (name) => node.ownership.known(name)?.keepers !== undefined)
  const machines = new Set(node.backups.machines.list().map(({ id }) => id))
  const running = store.has(MARKS) ? node.fleet.workloads() : []
  await forgetDisks(
    store,
    running.flatMap(({ id, kind, status }) => (kind !== 'qemu' && status === 'running' && !machines.has(id) ? [id] : [])),
  )
}

async function write(store: Store, steps: TransactionStep[]): Promise<void> {
  while (steps.length > 0) {
    const batch = steps.splice(0, STEPS_MAX)
    await store.use(undefined, (kv, options) => kv.txn([...batch, NEW_VERSION], options))
  }
}
