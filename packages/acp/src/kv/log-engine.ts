import { randomBytes } from 'node:crypto'
import { sleepUntilAborted } from '@dwcp/base'
import { type Clock, isDwcpError, type LogPartition, type ReplicatedLog } from '@dwcp/interface'
import { proposeUntilKnown } from '../group/propose-until-known.js'
import { assertAdministrator } from './access.js'
import { sealed } from './backup.js'
import { type Command, FIRST_VERSION, KV_LIMITS, PARTS_VERSION, type Query } from './command.js'
import { encodeCommand, encodeQuery } from './command-codec.js'
import { Engine, type KvStatus } from './engine.js'
import { Expiry } from './expiry.js'
import { KvError } from './kv-error.js'
import { decodeReply, type Reply } from './reply.js'
import type { Selection } from './selection.js'
import { writeSnapshot } from './snapshot.js'
import { KvStore, WANTS_PARTS } from './store.js'
import { type KvChanges, Watchers } from './watch.js'

/** Room for the other fields of a part. */
const PART_HEAD_BYTES = 64
/** How long to wait until all members have reported that they support commands in parts. */
const AGREEMENT_MS = 10_000

/** The store on one member of a group. It repeats a command until the outcome is known. Each command is applied once. */
export class LogEngine extends Engine {
  readonly #store: KvStore
  readonly #watchers: Watchers
  readonly #expiry: Expiry
  readonly #partition: LogPartition
  readonly #clock: Clock
  /** Part of the id of each command, so it is short. */
  readonly #id: string = randomBytes(12).toString('base64url')
  #commands = 0

  constructor(log: ReplicatedLog, name: string, clock: Clock) {
    super()
    this.#clock = clock
    const store: KvStore = new KvStore(() => {
      this.#watchers.changed()
      this.#expiry.changed()
    })
    this.#store = store
    this.#watchers = new Watchers(() => store.state)
    this.#expiry = new Expiry(
      () => store.state,
      clock,
      // Without a leader this fails, and is tried again. A paced member hears of renewals late, so it leaves this to the others.
      () => this.#partition.isPaced || void this.submit({ kind: 'tick' }, []).catch(() => {}),
    )
    this.#partition = log.mount(name, store)
  }

  override close(): void {
    this.#expiry.stop()
    super.close()
  }

  /** After `signal` has aborted, the command may still be applied, but at most once. */
  async submit(command: Command, roles: readonly string[], signal?: AbortSignal): Promise<Reply> {
    const bytes = encodeCommand(command, roles)
    const limit = KV_LIMITS.commandBytes
    if (bytes.length > limit) throw new KvError('ERR_KV_LIMIT', `a command of ${bytes.length} bytes: at most ${limit}`, { limit })
    const { commandBytesMax = limit } = this.#partition
    if (bytes.length > commandBytesMax) return this.#proposeInParts(bytes, commandBytesMax, signal)
    return await this.#propose(bytes, FIRST_VERSION, signal)
  }

  /** Proposes a command that is too long for one log entry. */
  async #proposeInParts(bytes: Uint8Array, commandBytesMax: number, signal?: AbortSignal): Promise<Reply> {
    await this.#agreeOnParts(bytes.length, commandBytesMax, signal)
    const id = randomBytes(12).toString('base64url')
    const partBytes = commandBytesMax - PART_HEAD_BYTES
    let part = 0
    // This runs until the last part is accepted. It begins again if the store had to drop earlier parts.
    for (;;) {
      const isLast = (part + 1) * partBytes >= bytes.length
      const command = { kind: 'part', id, part, isLast, bytes: bytes.subarray(part * partBytes, (part + 1) * partBytes) } as const
      try {
        const reply = await this.#propose(encodeCommand(command, []), PARTS_VERSION, signal)
        if (isLast) return reply
        part += 1
      } catch (error) {
        if (!isDwcpError(error, 'ERR_KV_RESTORE_REPLACED') || !('missingPart' in error.details)) throw error
        part = 0
      }
    }
  }

  /**
   * Waits until the group supports commands in parts. It is asked only when needed: older software cannot join afterwards.
   *
   * @throws `ERR_KV_LIMIT`
   */
  async #agreeOnParts(lengthBytes: number, limit: number, signal?: AbortSignal): Promise<void> {
    const endMs = this.#clock.monotonicMs() + AGREEMENT_MS
    while (this.#partition.version < PARTS_VERSION) {
      if (this.#clock.monotonicMs() >= endMs) {
        const message = `a command of ${lengthBytes} bytes: at most ${limit} until all members have run together with software that takes more`
        throw new KvError('ERR_KV_LIMIT', message, { limit })
      }
      await this.#propose(encodeCommand({ kind: 'tick' }, [WANTS_PARTS]), FIRST_VERSION, signal)
      await sleepUntilAborted(this.#clock, AGREEMENT_MS / 50, this.either(signal))
    }
  }

  async #propose(command: Uint8Array, version: number, signal?: AbortSignal): Promise<Reply> {
    this.#commands += 1
    const id = `${this.#id}/${this.#commands}`
    const either = this.either(signal)
    either.throwIfAborted()
    const options = { id, version, clock: this.#clock, signal: either, repeatsRefused: false }
    try {
      return decodeReply(await proposeUntilKnown(this.#partition, command, options))
    } catch (error) {
      if (isDwcpError(error, 'ERR_LOG_OUTCOME_UNKNOWN')) either.throwIfAborted()
      throw error
    }
  }

  async read(query: Query, options: { readonly stale?: boolean; readonly signal?: AbortSignal }): Promise<Reply> {
    const signal = this.either(options.signal)
    signal.throwIfAborted()
    const { result } = await this.#partition.read(encodeQuery(query), { stale: options.stale ?? false, signal })
    return decodeReply(result)
  }

  /** Resolves when this member has applied all that the group had agreed on before the call. */
  async catchUp(signal?: AbortSignal): Promise<void> {
    const range = { kind: 'range', selection: '', limit: 0, isKeysOnly: true } as const
    // Any answer will do, even a refusal: it comes from a state that is recent enough.
    await this.#partition.read(encodeQuery({ revision: 0, range, roles: [] }), { signal: this.either(signal) })
  }

  watch(selection: Selection, from: number | undefined, roles: readonly string[], signal?: AbortSignal): AsyncIterable<KvChanges> {
    return this.#watchers.watch(selection, from ?? this.#store.state.revisions.revision + 1, roles, this.either(signal))
  }

  status(): Promise<KvStatus> {
    const { revisions, leases, settings } = this.#store.state
    const { revision, compacted: keptRevision, bytes: storeBytes } = revisions
    return Promise.resolve({ revision, keptRevision, storeBytes, leases: leases.size, settings })
  }

  async *backup(given: number | undefined, roles: readonly string[], signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    await this.catchUp(signal)
    const { state } = this.#store
    const revision = given ?? state.revisions.revision
    assertAdministrator(state.settings, roles)
    state.revisions.assertKept(revision)
    for (const frame of sealed(writeSnapshot(state, revision))) {
      signal?.throwIfAborted()
      yield frame
    }
  }
}
