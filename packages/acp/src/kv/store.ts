import { setImmediate } from 'node:timers/promises'
import type { StateMachine } from '@dwcp/interface'
import { assertAccess, assertAdministrator, KV_DEFAULTS } from './access.js'
import { type Command, FIRST_VERSION, KV_LIMITS, PARTS_VERSION } from './command.js'
import { decodeCommand, decodeQuery } from './command-codec.js'
import { KvError } from './kv-error.js'
import { Leases } from './leases.js'
import { encodeRefusal, encodeReply, type Reply } from './reply.js'
import { Revisions } from './revisions.js'
import { type KvState, LEAP, SnapshotReader, stateWith, writeSnapshot } from './snapshot.js'
import { readRange, remove, transact } from './transaction.js'

type Entry = Parameters<StateMachine['apply']>[0]

/** A tick with this role asks the group to support commands in parts. Older software treats it as an ordinary tick. */
export const WANTS_PARTS = 'wants commands in parts'
/** How many incomplete commands are kept. The oldest one is dropped for a new one, because its sender may be gone. */
const PARTIAL_MAX = 16

/** The key-value store as a deterministic state machine. Refused commands are ordinary results; only a corrupt state throws. */
export class KvStore implements StateMachine {
  readonly versions: readonly [number, number] = [FIRST_VERSION, PARTS_VERSION]
  /** Stays at the first version until somebody needs commands in parts, so that members with older software can join until then. */
  wantedVersion: number = FIRST_VERSION
  #state: KvState = stateWith(KV_DEFAULTS, Revisions.startingAt(0, 0), new Leases(), 0)
  readonly #onChange: () => void

  /** @param onChange - Called after each entry, and after a restore. */
  constructor(onChange: () => void = () => {}) {
    this.#onChange = onChange
  }

  /** The current state. Read it only. */
  get state(): KvState {
    return this.#state
  }

  apply({ command, timeMs, version }: Entry): Uint8Array {
    if (timeMs > this.#state.nowMs) this.#state = { ...this.#state, nowMs: timeMs }
    for (const lease of this.#state.leases.due(this.#state.nowMs)) this.#endLease(lease)
    const answer = answered(() => {
      const { command: read, roles } = decodeCommand(command, version)
      return this.#execute(read, roles)
    })
    const { revisions, settings } = this.#state
    if (revisions.revision - settings.revisionsKept > revisions.compacted) revisions.compact(revisions.revision - settings.revisionsKept)
    this.#onChange()
    return answer
  }

  query(query: Uint8Array): Uint8Array {
    return answered(() => {
      const { revision, range, roles } = decodeQuery(query)
      const { revisions, settings } = this.#state
      assertAccess(settings, roles, 'read', range.selection)
      revisions.assertKept(revision === 0 ? revisions.revision : revision)
      const { result } = readRange(revisions, range, revision === 0 ? revisions.revision : revision, KV_LIMITS.commandBytes)
      return { ...this.#reply(), results: [result] }
    })
  }

  /** The state at the time of the call, in frames of 64 KiB plus at most one value. */
  snapshot(): AsyncIterable<Uint8Array> {
    return streamed(writeSnapshot(this.#state))
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const reader = new SnapshotReader()
    for await (const bytes of snapshot) reader.push(bytes)
    this.#state = reader.finish()
    this.#onChange()
  }

  /** Skips revisions and lease ids, so that no fencing token is repeated that the lost members may have given out. */
  skipAhead(): void {
    const { leases, nowMs, revisions } = this.#state
    revisions.continueAt(revisions.revision + LEAP)
    leases.continueAt(nowMs, leases.lastId + LEAP)
    this.#onChange()
  }

  #execute(command: Command, roles: readonly string[]): Reply {
    const { settings, leases, revisions, nowMs } = this.#state
    switch (command.kind) {
      case 'transaction': {
        const { results, succeeded } = transact(this.#state, command, roles)
        return { revision: revisions.revision, succeeded, lease: 0, results }
      }
      case 'grant': {
        return { ...this.#reply(), lease: leases.grant(command.ttlMs, nowMs) }
      }
      case 'renew':
        leases.renew(command.lease, nowMs)
        return this.#reply()
      case 'revoke':
        for (const key of leases.keysOf(command.lease)) assertAccess(settings, roles, 'write', key)
        this.#endLease(command.lease)
        return this.#reply()
      case 'compact':
        assertAdministrator(settings, roles)
        revisions.assertKept(command.revision)
        revisions.compact(command.revision)
        return this.#reply()
      case 'configure':
        assertAdministrator(settings, roles)
        // The caller must stay an administrator, so that nobody locks himself out.
        assertAdministrator(command.settings, roles)
        this.#state = { ...this.#state, settings: command.settings }
        return this.#reply()
      case 'restore':
        assertAdministrator(settings, roles)
        this.#receive(command, roles)
        return this.#reply()
      case 'tick':
        if (roles.includes(WANTS_PARTS)) this.wantedVersion = PARTS_VERSION
        return this.#reply()
      case 'part': {
        const whole = this.#assemble(command)
        if (whole === undefined) return this.#reply()
        const { command: assembled, roles: asking } = decodeCommand(whole)
        return this.#execute(assembled, asking)
      }
    }
  }

  #reply(): Reply {
    return { revision: this.#state.revisions.revision, succeeded: true, lease: 0, results: [] }
  }

  /** Ends a lease and deletes its keys, in a revision of their own. */
  #endLease(lease: number): void {
    const keys = this.#state.leases.end(lease)
    if (keys.length > 0) this.#state.revisions.advance()
    for (const key of keys) remove(this.#state, key)
  }

  /** Adds a part of a command. @returns the whole command once it is complete. */
  #assemble({ bytes, id, isLast, part }: Extract<Command, { kind: 'part' }>): Uint8Array | undefined {
    const partial = new Map(this.#state.partial)
    const before = part === 0 ? [] : (partial.get(id) ?? [])
    if (before.length !== part) {
      const message = `part ${part} of a command of which the store has not the parts before: begin again`
      throw new KvError('ERR_KV_RESTORE_REPLACED', message, { missingPart: before.length })
    }
    partial.delete(id)
    const [oldest] = partial.keys()
    if (partial.size >= PARTIAL_MAX && oldest !== undefined) partial.delete(oldest)
    const parts = [...before, bytes]
    const isTooLong = parts.reduce((sum, { length }) => sum + length, 0) > KV_LIMITS.commandBytes
    if (!isLast && !isTooLong) partial.set(id, parts)
    this.#state = { ...this.#state, partial }
    // A command that is too long is refused when it is decoded, like any other.
    return isLast || isTooLong ? Buffer.concat(parts) : undefined
  }

  #receive({ id, part, isLast, bytes }: Extract<Command, { kind: 'restore' }>, roles: readonly string[]): void {
    const { incoming, settings } = this.#state
    const before = part === 0 ? [] : incoming?.id === id ? incoming.parts : undefined
    if (before?.length !== part) {
      throw new KvError('ERR_KV_RESTORE_REPLACED', `part ${part} of a restore of which the store has not the parts before: begin again`)
    }
    const parts = [...before, bytes]
    const total = parts.reduce((sum, { length }) => sum + length, 0)
    if (total > settings.storeBytesMax) {
      this.#state = { ...this.#state, incoming: undefined }
      throw new KvError('ERR_KV_FULL', `a backup of more than ${settings.storeBytesMax} bytes: raise storeBytesMax`, {
        limit: settings.storeBytesMax,
      })
    }
    this.#state = { ...this.#state, incoming: isLast ? undefined : { id, parts } }
    if (isLast) this.#replace(parts, roles)
  }

  /** Replaces the state by a backup. Revisions and lease ids continue from the higher ones, so that no fencing token is repeated. */
  #replace(parts: readonly Uint8Array[], roles: readonly string[]): void {
    const reader = new SnapshotReader()
    for (const part of parts) reader.push(part)
    const read = reader.finish()
    assertAdministrator(read.settings, roles)
    const { nowMs, revisions, leases } = this.#state
    read.revisions.continueAt(Math.max(read.revisions.revision, revisions.revision) + 1)
    read.leases.continueAt(nowMs, leases.lastId)
    this.#state = { ...read, nowMs, incoming: undefined }
  }
}

/** Encodes a reply or the store's own refusal. Members remember these results, so their texts must be the same in all versions. */
function answered(answer: () => Reply): Uint8Array {
  try {
    return encodeReply(answer())
  } catch (error) {
    if (error instanceof KvError) return encodeRefusal(error)
    throw error
  }
}

async function* streamed(frames: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  for (const frame of frames) {
    if (frame.length > 0) yield frame
    else await setImmediate()
  }
}
