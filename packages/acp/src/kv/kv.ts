import { checkArray, checkBytes, checkInteger, checkIterable, checkObject, checkOneOf } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { KV_DEFAULTS, type KvSettings } from './access.js'
import { BackupCheck, type KvKept, withKept } from './backup.js'
import {
  bytesOf,
  checkedKey,
  checkedSelection,
  checkFlag,
  checkLockName,
  checkOptions,
  checkRoles,
  checkSettings,
} from './check-arguments.js'
import type { Command, Condition, Operation } from './command.js'
import { COMPARISONS, FIELDS } from './command-codec.js'
import type { Engine, KvStatus, Signalled } from './engine.js'
import { Lease, type LeaseOptions } from './lease.js'
import { firstInLine, type Lock, type LockOptions, queueUp } from './lock.js'
import { type LockRenewal, type RemoteLockStore, releaseLock, renewLock } from './remote-lock.js'
import type { KvEntry, OperationResult, Reply } from './reply.js'
import type { Selection } from './selection.js'
import { SnapshotReader } from './snapshot.js'
import type { KvChanges } from './watch.js'

/** Which store to open, and with which roles. */
export interface KvOptions {
  /**
   * The store's name in its log, which can hold several. It is the same on all members. Over etcd, use `prefix` instead.
   *
   * @defaultValue `'kv'`
   */
  readonly name?: string
  /** The caller's roles, for stores with access rules: see {@link Kv.as}. @defaultValue none */
  readonly roles?: readonly string[]
  /** @defaultValue the host's clock */
  readonly clock?: Clock
  /** Stops waiting for the group. */
  readonly signal?: AbortSignal
}

/** Which revision to read, and whether it must be the latest. */
export interface ReadOptions extends Signalled {
  /** A kept revision to read. @defaultValue the latest */
  readonly revision?: number
  /** Reads this member's own copy without asking the group. That is faster, and may return old data. @defaultValue false */
  readonly stale?: boolean
}

/** Options for reading a range of keys. */
export interface RangeOptions extends ReadOptions {
  /** The most keys to return, up to 10,000. @defaultValue 10,000 */
  readonly limit?: number
  /** Returns the keys with empty values. @defaultValue false */
  readonly keysOnly?: boolean
}

/** One operation of a transaction. Text is stored as UTF-8. */
export type TransactionStep =
  | { readonly put: string; readonly value: Uint8Array | string; readonly lease?: { readonly id: number } }
  | { readonly delete: Selection }
  | { readonly range: Selection; readonly limit?: number; readonly keysOnly?: boolean }

const MOST = 10_000
/** How many bytes of a backup go into one command. Its pieces can be as long as the longest value, which is too long for a log entry. */
const PIECE_BYTES = 2 ** 18

/** A key-value store that all members of a group agree on. `openKv` opens it. */
export class Kv implements AsyncDisposable {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #roles: readonly string[]

  /** @internal */
  constructor(engine: Engine, clock: Clock, roles: readonly string[]) {
    this.#engine = engine
    this.#clock = clock
    this.#roles = roles
  }

  /** The same store with other roles, for requests of a principal that this process has authenticated. */
  as(roles: readonly string[]): Kv {
    checkRoles('roles', roles)
    return new Kv(this.#engine, this.#clock, roles)
  }

  async get(key: string, options: ReadOptions = {}): Promise<KvEntry | undefined> {
    const { entries } = await this.range(key, options)
    return entries[0]
  }

  /** Reads keys in order. If `isMore` is set, continue from behind the last key, with the returned `revision`. */
  async range(selection: Selection, options: RangeOptions = {}): Promise<OperationResult & { readonly revision: number }> {
    checkOptions(options)
    const { revision = 0, limit = MOST, keysOnly = false } = options
    const range = rangeOf(selection, limit, keysOnly)
    const reply = await this.#engine.read({ revision, range, roles: this.#roles }, options)
    return { ...resultOf(reply), revision: revision === 0 ? reply.revision : revision }
  }

  /** Writes a key. The reply's `revision` is that of this write. */
  put(key: string, value: Uint8Array | string, options: Signalled & { readonly lease?: { readonly id: number } } = {}): Promise<Reply> {
    return this.#submit(options, () => ({ kind: 'transaction', conditions: [], steps: [putOf(key, value, options.lease)], otherwise: [] }))
  }

  /** Deletes keys. @returns how many there were. */
  async delete(selection: Selection, options: Signalled = {}): Promise<number> {
    return resultOf(await this.txn([{ delete: selection }], options)).changed
  }

  /** Runs `steps` if all conditions of `if` hold, otherwise those of `else`. All of them happen in one revision, or none. */
  txn(
    steps: readonly TransactionStep[],
    options: Signalled & { readonly if?: readonly Condition[]; readonly else?: readonly TransactionStep[] } = {},
  ): Promise<Reply> {
    return this.#submit(options, () => {
      const { if: conditions = [], else: otherwise = [] } = options
      checkArray('steps', steps)
      checkArray('if', conditions)
      checkArray('else', otherwise)
      return {
        kind: 'transaction',
        conditions: conditions.map(inBytes),
        steps: steps.map(operationOf),
        otherwise: otherwise.map(operationOf),
      }
    })
  }

  lease(options: LeaseOptions): Promise<Lease> {
    return Lease.grant(this.#engine, this.#clock, this.#roles, options)
  }

  /** Acquires a lock. Those who wait get it in the order in which they asked. */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return queueUp(this, 'lock', name, '', options)
  }

  /**
   * Takes or renews a place in the queue of a lock for another process, and follows it until `signal` aborts. Nothing else renews it, so
   * it ends with that process. `holder` is a string of up to 64 random digits, which that process keeps.
   *
   * @throws `signal.reason`; `ERR_KV_LEASE_LOST` when the lock or the place is lost.
   */
  renewLock(name: string, holder: string, renewal: LockRenewal): Promise<never> {
    return renewLock(this.#remoteLocks, name, holder, renewal)
  }

  /** Gives up the lock or the place that {@link Kv.renewLock} has taken, if it is still there. */
  async releaseLock(name: string, holder: string, options: Signalled = {}): Promise<void> {
    checkOptions(options)
    await releaseLock(this.#remoteLocks, name, holder, options)
  }

  /** Takes part in an election. Resolves when this candidate leads. Releasing the lock resigns. `value` tells others who leads. */
  elect(name: string, value: Uint8Array | string, options: LockOptions = {}): Promise<Lock> {
    return queueUp(this, 'election', name, value, options)
  }

  /** The entry with the leader's value. Its `createRevision` is the leader's fencing token. */
  async leader(name: string, options: Signalled = {}): Promise<KvEntry | undefined> {
    checkLockName(name)
    checkOptions(options)
    return await firstInLine(this, 'election', name, options.signal)
  }

  /**
   * Yields every change to the selected keys from revision `from` on, without gaps or repeats.
   *
   * A slow reader gets larger batches. If it falls behind the history that is kept, it gets `ERR_KV_COMPACTED`. Then read the state at
   * `details.keptRevision`, and watch from the revision after it.
   *
   * @param options - By default, `from` is the revision after this member's latest.
   */
  watch(selection: Selection | { readonly key: string }, options: Signalled & { readonly from?: number } = {}): AsyncIterable<KvChanges> {
    checkOptions(options)
    const keys = typeof selection === 'object' && selection !== null && 'key' in selection ? selection.key : selection
    return this.#engine.watch(checkedSelection(keys), options.from, this.#roles, options.signal)
  }

  /** Deletes the history before this revision. */
  async compact(revision: number, options: Signalled = {}): Promise<void> {
    checkInteger('revision', revision, { min: 0 })
    await this.#submit(options, () => ({ kind: 'compact', revision }))
  }

  /** Changes the given settings and keeps the others. */
  async configure(settings: Partial<KvSettings>, options: Signalled = {}): Promise<void> {
    checkSettings(settings)
    const { settings: before } = await this.status(options)
    const all = { ...KV_DEFAULTS, ...before, ...settings }
    await this.#engine.submit({ kind: 'configure', settings: all }, this.#roles, options.signal)
  }

  async status(options: Signalled = {}): Promise<KvStatus> {
    checkOptions(options)
    return await this.#engine.status(options.signal)
  }

  /** All keys, leases and settings at one revision, in pieces of 64 KiB plus at most one value. */
  backup(options: Signalled & { readonly revision?: number } = {}): AsyncIterable<Uint8Array> {
    checkOptions(options)
    return this.#engine.backup(options.revision, this.#roles, options.signal)
  }

  /**
   * Replaces the whole store by a backup, in one new revision. Watchers get `ERR_KV_COMPACTED`. The backup's pieces may have any length.
   * With `dryRun` it only checks the backup.
   *
   * @throws `ERR_KV_MALFORMED` if the backup is damaged. Then nothing has changed.
   */
  async restore(
    backup: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    options: Signalled & KvKept & { readonly dryRun?: boolean } = {},
  ): Promise<void> {
    checkIterable('backup', backup)
    checkOptions(options)
    const { dryRun, ...kept } = options
    const pieces = kept.keep?.length || kept.keepIfInBackup?.length || kept.keepsAccess ? withKept(this, backup, kept) : backup
    const id = crypto.randomUUID()
    const check = new BackupCheck()
    // A dry run reads here what the members would. Any other reads the beginning, so that no other file is sent to them whole.
    const reader = new SnapshotReader()
    let readBytes = 0
    let part = 0
    const send = async (bytes: Uint8Array, isLast: boolean): Promise<void> => {
      if (dryRun) return
      await this.#engine.submit({ kind: 'restore', id, part, isLast, bytes }, this.#roles, options.signal)
      part += 1
    }
    try {
      for await (const bytes of pieces) {
        checkBytes('each piece of a backup', bytes)
        check.push(bytes)
        if (dryRun) reader.push(bytes)
        else if (readBytes < PIECE_BYTES) reader.push(bytes.subarray(0, PIECE_BYTES))
        readBytes += bytes.length
        for (let at = 0; at < bytes.length; at += PIECE_BYTES) await send(bytes.subarray(at, at + PIECE_BYTES), false)
      }
      check.finish()
      if (dryRun) reader.finish()
    } catch (error) {
      // This makes all members drop the parts that were sent. Otherwise they would keep them until the next restore.
      part = 0
      if (!isDwcpError(error, 'ERR_KV_RESTORE_REPLACED')) await send(new Uint8Array(0), false).catch(() => undefined)
      throw error
    }
    await send(new Uint8Array(0), true)
  }

  /** Ends all watches and lease renewals here. Leases that were not revoked run out. The group and its data stay. */
  close(): Promise<void> {
    this.#engine.close()
    return Promise.resolve()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  get #remoteLocks(): RemoteLockStore {
    return { kv: this, submit: (command, options) => this.#submit(options, () => command) }
  }

  /** Rejects for a wrong argument. It is not `async`, which would cost each write two more turns. */
  #submit(options: Signalled, commandOf: () => Command): Promise<Reply> {
    try {
      checkOptions(options)
      return this.#engine.submit(commandOf(), this.#roles, options.signal)
    } catch (error) {
      return Promise.reject(error)
    }
  }
}

function resultOf({ results }: Reply): OperationResult {
  const [result] = results
  if (result === undefined) throw new Error('the store answered one operation with no result')
  return result
}

function operationOf(step: TransactionStep): Operation {
  checkObject('each step', step)
  if ('put' in step) return putOf(step.put, step.value, step.lease)
  if ('delete' in step) return { kind: 'delete', selection: checkedSelection(step.delete) }
  return rangeOf(step.range, step.limit ?? MOST, step.keysOnly ?? false)
}

function putOf(key: string, value: Uint8Array | string, lease: { readonly id: number } | undefined): Operation {
  // If the lease is invalid, for example a bare number, writing it fails. Otherwise the key would never expire.
  return { kind: 'put', key: checkedKey(key), value: bytesOf(value), lease: lease ? lease.id : 0 }
}

function rangeOf(selection: Selection, limit: number, isKeysOnly: boolean): Extract<Operation, { readonly kind: 'range' }> {
  checkInteger('limit', limit, { min: 0 })
  checkFlag('keysOnly', isKeysOnly)
  return { kind: 'range', selection: checkedSelection(selection), limit, isKeysOnly }
}

function inBytes(condition: Condition): Condition<Uint8Array> {
  checkObject('each condition', condition)
  checkedKey(condition.key)
  checkOneOf('field', condition.field, FIELDS)
  checkOneOf('is', condition.is, COMPARISONS)
  return condition.field === 'value' ? { ...condition, to: bytesOf(condition.to) } : condition
}
