import { sleep } from '@dwcp/base'
import type { Clock, Logger, LogPartition, NodeId } from '@dwcp/interface'
import { stateError } from '../errors.js'
import { COMMAND_VERSION, MapMachine, type StrongEntry, type StrongWrite } from './map-machine.js'
import type { StateGroup } from './state-group.js'
import type { StrongCopies } from './strong-copies.js'
import { WriteQueue } from './write-queue.js'

export interface GroupMemberOptions {
  readonly copies: StrongCopies
  readonly clock: Clock
  readonly logger: Logger
  readonly closing: AbortSignal
  readonly onChange: (map: string, key: string, author: NodeId) => void
}

/** Members report their versions to the leader once in each election timeout. */
const AGREEMENT_MS = 5000
const POLL_MS = 20
/** The author of a strong write copies it at once. The other members do so after this time, if no copy has come. */
const COPY_DELAY_MS = 2000

/** The part of strong state that only a member of the group has. */
export class GroupMember implements Disposable {
  readonly #group: StateGroup
  readonly #options: GroupMemberOptions
  readonly #machine = new MapMachine(
    (write) => this.#applied(write),
    (write) => this.#forgotten(write),
  )
  readonly #log: LogPartition
  readonly #queue: WriteQueue
  /** The last write of each key that this node reads already, although the log does not have it yet. */
  readonly #unconfirmed = new Map<string, Map<string, StrongWrite>>()
  #lastUnconfirmed: Promise<void> = Promise.resolve()
  #failure: { readonly error: unknown } | undefined
  readonly #uncopied: StrongWrite[] = []
  #copyTimer: Disposable | undefined

  constructor(group: StateGroup, options: GroupMemberOptions) {
    this.#group = group
    this.#options = options
    this.#log = group.log.mount('state', this.#machine)
    this.#queue = new WriteQueue(this.#log, { ...options, prepare: () => this.#prepareCommand() })
  }

  entry(map: string, key: string): StrongEntry | undefined {
    return this.#machine.maps.get(map)?.get(key)
  }

  unconfirmed(map: string, key: string): StrongEntry | undefined {
    return this.#unconfirmed.get(map)?.get(key)
  }

  maps(): string[] {
    return [...this.#machine.maps.keys(), ...this.#unconfirmed.keys()]
  }

  keys(map: string): string[] {
    return [...(this.#machine.maps.get(map)?.keys() ?? []), ...(this.#unconfirmed.get(map)?.keys() ?? [])]
  }

  /** Resolves when this member has applied its own earlier writes, and all that the group had committed at the call. */
  async readBarrier(signal: AbortSignal): Promise<void> {
    await this.#lastUnconfirmed
    await this.#log.read(new Uint8Array(0), { signal })
  }

  async write(write: StrongWrite, signal: AbortSignal): Promise<void> {
    await this.#queue.add(write, signal)
    this.#copy(write)
  }

  /** Makes a write visible here at once, and proposes it in the background. If the log refuses it, `flush` says so. */
  writeBehind(write: StrongWrite): void {
    const { map, key, author } = write
    const { logger, onChange } = this.#options
    const applied = this.#queue.add(write)
    const keys = this.#unconfirmed.get(map) ?? new Map<string, StrongWrite>()
    this.#unconfirmed.set(map, keys.set(key, write))
    const settle = (): void => {
      if (keys.get(key) === write) keys.delete(key)
      if (this.entry(map, key)?.author !== author || this.#failure || write.fields.length > 0) onChange(map, key, author)
      this.#copy(write)
    }
    this.#lastUnconfirmed = applied.then(settle, (error: unknown) => {
      if (this.#failure === undefined) logger.error({ map, key, error }, 'the group has not confirmed a write of a strong map')
      this.#failure ??= { error }
      settle()
    })
    onChange(map, key, author)
  }

  /** Waits for the writes in the background, and throws the first error of one since the last call. */
  async flush(signal: AbortSignal): Promise<void> {
    await this.#lastUnconfirmed
    signal.throwIfAborted()
    const failure = this.#failure
    if (failure === undefined) return
    // Other calls that wait for the same writes must see the error too.
    await Promise.resolve()
    this.#failure = undefined
    throw failure.error
  }

  [Symbol.dispose](): void {
    this.#copyTimer?.[Symbol.dispose]()
  }

  async #prepareCommand(): Promise<void> {
    if (this.#machine.maps.size > 0) return
    const { closing } = this.#options
    await this.#log.read(new Uint8Array(0), { signal: closing })
    await this.#waitForMembers(closing)
  }

  /** The first command would stop every member that lacks the machine, even one that came after the group agreed on the version. */
  async #waitForMembers(signal: AbortSignal): Promise<void> {
    for (let waitedMs = 0; this.#machine.maps.size === 0; waitedMs += POLL_MS) {
      const outdated = this.#group.outdated?.() ?? []
      if (outdated.length === 0 && this.#log.version >= COMMAND_VERSION) return
      if (waitedMs >= AGREEMENT_MS) {
        const who = outdated.length > 0 ? `upgrade ${outdated.join(', ')}` : 'upgrade those that do not, and start those that are down'
        const message = `strong state can begin only when all members of the group run a version of DWCP that has it: ${who}`
        throw stateError('ERR_ASS_GROUP_OUTDATED', message, { details: { outdated }, retryable: true })
      }
      await sleep(this.#options.clock, POLL_MS, signal)
    }
  }

  #applied(write: StrongWrite): void {
    const { closing, copies, onChange } = this.#options
    const { map, key, author, rank } = write
    if (closing.aborted) return
    if (copies.get(map, key).rank !== rank && this.unconfirmed(map, key) === undefined) onChange(map, key, author)
    this.#uncopied.push(write)
    if (this.#copyTimer === undefined) this.#copyLater()
  }

  #forgotten(write: StrongWrite): void {
    const { closing, copies, logger } = this.#options
    const { map, key } = write
    try {
      if (!closing.aborted) copies.forget(map, key, write)
    } catch (error) {
      logger.warn({ map, key, error }, 'this member cannot remove the copy of a deleted key; the others will try')
    }
  }

  #copyLater(): void {
    const writes = this.#uncopied.splice(0)
    this.#copyTimer = this.#options.clock.after(COPY_DELAY_MS, () => {
      for (const write of writes) if (this.entry(write.map, write.key) === write) this.#copy(write)
      this.#copyTimer = undefined
      if (this.#uncopied.length > 0) this.#copyLater()
    })
  }

  #copy({ map, key }: StrongWrite): void {
    const { closing, copies, logger } = this.#options
    const entry = this.entry(map, key)
    try {
      if (entry !== undefined && !closing.aborted) copies.copy(map, key, entry)
    } catch (error) {
      logger.warn({ map, key, error }, 'this member cannot pass a strong write on to the nodes outside the group; the others will try')
    }
  }
}
