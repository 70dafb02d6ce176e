import { hash } from 'node:crypto'
import type { CommandId, StateMachine } from '@dwcp/interface'
import type { Entry, SnapshotMark } from '../../raft/entry.js'
import type { StoredState } from '../../wal/wal.js'
import { groupError } from './group-errors.js'
import { partOf, readShared, writeState } from './machine-state.js'
import { decodeTimestamped } from './proposal.js'
import { RememberedResults } from './remembered-results.js'
import type { MachineVersions } from './version-tracker.js'

const FIRST_VERSION = 1
const SEPARATOR = '\0'
const ID_LENGTH_MAX = 256

/** The outcome of a command. Without a result its machine has failed at it, or it was repeated so late that it may have been applied before. */
export interface Outcome {
  readonly id: CommandId
  readonly result: Uint8Array | undefined
  /** Set if the author may lie. Then the outcome is of no other member's command, whatever its id. */
  readonly author?: string | undefined
}

/** The state machines on one log, and what they share: the results of applied commands, the log's time and the command versions. */
export class StateMachines {
  readonly #mounted = new Map<string, StateMachine>()
  /** Machines that ever got a command. Snapshots have only these, so that they do not depend on what else is mounted. */
  #used = new Set<string>()
  /** The snapshot that holds the state of each machine which is not mounted yet. */
  readonly #unmountedStates = new Map<string, StoredState>()
  /** Unmounted machines that must still be told that the log was recovered from one member. */
  #recoveredUnmounted = new Set<string>()
  #results = new RememberedResults()
  /** The index of the last untrusted command. As long as its result is remembered, Raft must find such results after a switch. */
  #untrustedIndex = 0
  #timeMs = 0
  /** The highest command version that each machine may get. The log sets it before the first such command. */
  #agreed = new Map<string, number>()

  /** @throws RangeError if the name is empty or in use; `ERR_ACP_VERSION` */
  async mount(name: string, machine: StateMachine): Promise<void> {
    if (name === '' || this.#mounted.has(name))
      throw new RangeError(`a machine cannot be mounted as "${name}": the name is empty or in use`)
    if (this.agreed(name) > machine.versions[1]) throw unknownVersion(name, machine, this.agreed(name))
    const state = this.#unmountedStates.get(name)
    if (state) await machine.restore(partOf(name, state))
    this.#unmountedStates.delete(name)
    if (this.#recoveredUnmounted.delete(name)) machine.skipAhead?.()
    this.#mounted.set(name, machine)
  }

  /** The time of the last command. */
  get timeMs(): number {
    return this.#timeMs
  }

  agreed(name: string): number {
    return this.#agreed.get(name) ?? FIRST_VERSION
  }

  /** The command versions that the mounted machines can apply, up to the highest that they want. */
  get versions(): MachineVersions {
    return new Map([...this.#mounted].map(([name, machine]) => [name, offeredBy(machine)]))
  }

  /**
   * @returns undefined if the entry's machine is not mounted yet. Then this entry and all behind it must wait.
   * @throws `ERR_ACP_VERSION`, and errors of the machine.
   */
  apply({ index, payload }: Entry, epoch: number): Outcome | 'nothing' | undefined {
    if (payload.kind !== 'command') return 'nothing'
    const { command, id, partition, sinceIndex, timeMs, version } = decodeTimestamped(payload.command)
    if (partition === '' && id === '') {
      for (const name of this.#used) {
        const machine = this.#mounted.get(name)
        if (machine) machine.skipAhead?.()
        else this.#recoveredUnmounted.add(name)
      }
      return 'nothing'
    }
    if (partition === '') {
      this.#agreed.set(id, Math.max(version, this.agreed(id)))
      return 'nothing'
    }
    const machine = this.#mounted.get(partition)
    if (!machine) return undefined
    const { author } = payload
    // No correct member proposes such a version. The command is skipped, because a member that stopped here would stop again at each start.
    if (version < FIRST_VERSION || version > this.agreed(partition)) return { id, author, result: undefined }
    const [min, max] = machine.versions
    if (version < min || version > max) throw unknownVersion(partition, machine, version)
    // A liar could use another member's id first, for a command of its own. So the result of an untrusted command is kept under its digest too.
    const key = author !== undefined || this.#untrustedIndex > this.#results.forgottenIndex ? keyOf(id, partition, command) : undefined
    const known = this.#results.get(id) ?? (key === undefined ? undefined : this.#results.get(key))
    if (known) return { id, author, result: known }
    // The command may have been applied already, and its result forgotten.
    if (sinceIndex < this.#results.forgottenIndex) return { id, author, result: undefined }
    // A new leader's clock may be slightly behind. The log's time never goes back.
    this.#timeMs = Math.max(this.#timeMs, timeMs)
    this.#used.add(partition)
    const entry = { index, epoch, timeMs: this.#timeMs, version, command }
    const result = author === undefined ? machine.apply(entry) : applyUntrusted(machine, entry)
    if (result) this.#remember(author === undefined ? id : (key ?? id), index, result)
    return { id, author, result }
  }

  #remember(id: CommandId, index: number, result: Uint8Array): void {
    this.#results.add(id, index, result)
    if (id.includes(SEPARATOR)) this.#untrustedIndex = index
  }

  /** @throws RangeError if there is no such machine. */
  query(name: string, query: Uint8Array): Uint8Array {
    const machine = this.#mounted.get(name)
    if (!machine) throw new RangeError(`no machine is mounted as "${name}"`)
    return machine.query(query)
  }

  /** The state at the time of the call, even if entries are applied while it is read. */
  snapshot(mark: SnapshotMark): AsyncIterable<Uint8Array> {
    const parts = new Map<string, AsyncIterable<Uint8Array>>()
    for (const [name, state] of this.#unmountedStates) parts.set(name, partOf(name, state))
    for (const [name, machine] of this.#mounted) if (this.#used.has(name)) parts.set(name, begun(machine.snapshot()))
    const head = {
      mark,
      timeMs: this.#timeMs,
      forgottenIndex: this.#results.forgottenIndex,
      agreed: new Map(this.#agreed),
      behind: new Set(this.#recoveredUnmounted),
    }
    return writeState({
      ...head,
      results: this.#results.entries(),
      parts: new Map([...parts].sort(([one], [other]) => (one < other ? -1 : 1))),
    })
  }

  /** @throws `ERR_ACP_MALFORMED`, `ERR_ACP_VERSION`, and errors of a machine. */
  async restore(state: StoredState): Promise<void> {
    const { agreed, behind, forgottenIndex, names, results, timeMs } = await readShared(state)
    for (const [name, machine] of this.#mounted) {
      const version = agreed.get(name) ?? FIRST_VERSION
      if (version > machine.versions[1]) throw unknownVersion(name, machine, version)
    }
    this.#timeMs = timeMs
    this.#agreed = agreed
    this.#results = new RememberedResults(forgottenIndex)
    this.#untrustedIndex = 0
    for (const [id, { index, result }] of results) this.#remember(id, index, result)
    this.#unmountedStates.clear()
    this.#used = new Set(names)
    for (const name of names) {
      const machine = this.#mounted.get(name)
      if (machine) await machine.restore(partOf(name, state))
      else this.#unmountedStates.set(name, state)
      if (machine && behind.delete(name)) machine.skipAhead?.()
    }
    this.#recoveredUnmounted = behind
  }

  /** A newer snapshot with the same states of unmounted machines replaces the one that they were in. */
  stateMoved(state: StoredState): void {
    for (const name of this.#unmountedStates.keys()) this.#unmountedStates.set(name, state)
  }
}

/** A long id is replaced by its digest, because a snapshot could not hold the key of the longest one. */
const keyOf = (id: CommandId, partition: string, command: Uint8Array): string =>
  [id.length > ID_LENGTH_MAX ? hash('sha256', id) : id, partition, hash('sha256', command, 'base64url').slice(0, 22)].join(SEPARATOR)

/** A machine that throws at a liar's command does so on every member. If they stopped, they would stop again at each start. */
function applyUntrusted(machine: StateMachine, entry: Parameters<StateMachine['apply']>[0]): Uint8Array | undefined {
  try {
    return machine.apply(entry)
  } catch {
    return undefined
  }
}

function offeredBy({ versions: [min, max], wantedVersion = max }: StateMachine): readonly [min: number, max: number] {
  return [min, Math.min(max, wantedVersion)]
}

function unknownVersion(name: string, { versions: [min, max] }: StateMachine, version: number): Error {
  const text = `the group has commands of version ${version} for "${name}", and this member can apply ${min} to ${max}: install the other members' software here`
  return groupError('ERR_ACP_VERSION', text, { details: { machine: name, version } })
}

/** Requests the first piece at once, which fixes the moment that the state is of. */
function begun(pieces: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const iterator = pieces[Symbol.asyncIterator]()
  const first = iterator.next()
  first.catch(() => undefined)
  return (async function* () {
    for (let next = await first; next.done !== true; next = await iterator.next()) yield next.value
  })()
}
