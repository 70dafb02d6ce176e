import { randomUUID } from 'node:crypto'
import { onAbort, sleep } from '@dwcp/base'
import { type Clock, isDwcpError, type LogPartition } from '@dwcp/interface'
import { stateError } from '../errors.js'
import { COMMAND_VERSION, encodeWrite, OUTCOME, STRONG_BYTES_MAX, STRONG_VALUE_BYTES_MAX, type StrongWrite } from './map-machine.js'

export interface WriteQueueOptions {
  readonly clock: Clock
  readonly closing: AbortSignal
  /** Awaited before each command. If it rejects, so do all writes that wait. */
  readonly prepare: () => Promise<void>
}

interface QueuedWrite {
  readonly bytes: Uint8Array
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

const QUEUED_BYTES_MAX = 16 * 1024 ** 2
const COMMAND_BYTES = 128 * 1024
const RETRY_MS = 100

/** Proposes writes in the order of the calls. Those that come while a command is under way share the next one. */
export class WriteQueue {
  readonly #log: LogPartition
  readonly #options: WriteQueueOptions
  readonly #queued = new Set<QueuedWrite>()
  #queuedBytes = 0
  #isRunning = false

  constructor(log: LogPartition, options: WriteQueueOptions) {
    this.#log = log
    this.#options = options
  }

  /**
   * Resolves when the write is applied. After `signal` has aborted, a write that was proposed already may still be applied.
   *
   * @throws `ERR_ASS_TOO_LARGE` and `ERR_ASS_BUSY` at once.
   */
  add(write: StrongWrite, signal?: AbortSignal): Promise<void> {
    const bytes = encodeWrite(write)
    if (write.value.length > STRONG_VALUE_BYTES_MAX) throw refusal(OUTCOME.tooLarge)
    if (this.#queuedBytes + bytes.length > QUEUED_BYTES_MAX)
      throw stateError('ERR_ASS_BUSY', `${this.#queuedBytes} bytes of writes wait for the group: await flush() first`, { retryable: true })
    let listener: Disposable | undefined
    return new Promise<void>((resolve, reject) => {
      const queued = { bytes, resolve, reject }
      this.#queued.add(queued)
      this.#queuedBytes += bytes.length
      listener = onAbort(signal, () => {
        this.#remove(queued)
        reject(signal?.reason)
      })
      if (!this.#isRunning) void this.#run()
    }).finally(() => listener?.[Symbol.dispose]())
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#queued.size > 0) {
      let writes: readonly QueuedWrite[] | undefined
      try {
        await this.#options.prepare()
        writes = this.#takeCommand()
        if (writes.length === 0) continue
        const outcomes = await this.#propose(Buffer.concat(writes.map(({ bytes }) => bytes)))
        for (const [at, { resolve, reject }] of writes.entries()) {
          if (outcomes[at] === OUTCOME.applied) resolve()
          else reject(refusal(outcomes[at]))
        }
      } catch (error) {
        for (const write of writes ?? this.#queued) {
          this.#remove(write)
          write.reject(error)
        }
      }
    }
    this.#isRunning = false
  }

  #takeCommand(): QueuedWrite[] {
    const writes: QueuedWrite[] = []
    let leftBytes = Math.min(COMMAND_BYTES, this.#log.commandBytesMax ?? COMMAND_BYTES)
    for (const write of this.#queued) {
      leftBytes -= write.bytes.length
      if (leftBytes < 0 && writes.length > 0) break
      this.#remove(write)
      writes.push(write)
    }
    return writes
  }

  #remove(write: QueuedWrite): void {
    if (this.#queued.delete(write)) this.#queuedBytes -= write.bytes.length
  }

  async #propose(command: Uint8Array): Promise<Uint8Array> {
    const { clock, closing } = this.#options
    const options = { id: randomUUID(), version: Math.max(COMMAND_VERSION, this.#log.version), signal: closing }
    // This runs until the state closes: if a command were given up, it could still overtake the next one. The log applies each id once.
    for (;;) {
      try {
        return (await this.#log.propose(command, options)).result
      } catch (error) {
        const isUnknown = isDwcpError(error, 'ERR_LOG_OUTCOME_UNKNOWN') && error.retryable
        if (!isUnknown && !isDwcpError(error, 'ERR_LOG_REFUSED')) throw error
      }
      await sleep(clock, RETRY_MS, closing)
    }
  }
}

const refusal = (outcome: number | undefined): Error =>
  outcome === OUTCOME.tooLarge
    ? stateError('ERR_ASS_TOO_LARGE', `a value that goes through the log can have at most ${STRONG_VALUE_BYTES_MAX} bytes: split it`)
    : stateError('ERR_ASS_FULL', `the group holds its limit of ${STRONG_BYTES_MAX} bytes of strong state: delete some values`)
