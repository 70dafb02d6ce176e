import { setTimeout as sleep } from 'node:timers/promises'
import { unlessAborted } from '@dwcp/base'
import { holdThreads } from '@dwcp/native-rdma/internal/pipe'
import * as v from 'valibot'
import type { QemuProcess } from '../qemu-process.js'

const POLL_MS = 2
/** A QEMU that is silent for longer may need a lock that a held thread has. */
const ANSWER_MS = 50
/** QEMU considers its stop every 100 ms, unless a slow link keeps it writing. */
const HOLD_MS = 500
/** A QEMU that has not stopped the guest by then is told to. */
const OWN_STOP_MS = 10_000

const Processors = v.array(v.object({ 'thread-id': v.number() }))

/**
 * The threads that run a guest's processors. While they are held, the guest does nothing, but QEMU does not know of it. So the guest's
 * clock goes on and no disk is flushed, unlike in a `stop`. The kernel ends a hold with the node, so none is left to undo.
 */
export class GuestProcessors {
  readonly #qemu: Pick<QemuProcess, 'pid' | 'qmp'>
  #threads: readonly number[] | undefined
  #isRefused = false

  constructor(qemu: Pick<QemuProcess, 'pid' | 'qmp'>) {
    this.#qemu = qemu
  }

  /** @returns undefined if this host does not allow it */
  async hold(): Promise<AsyncDisposable | undefined> {
    if (this.#isRefused) return undefined
    const { pid, qmp } = this.#qemu
    this.#threads ??= (await qmp.query(Processors, 'query-cpus-fast')).map((processor) => processor['thread-id'])
    const held = await holdThreads(pid, this.#threads)
    this.#isRefused = held === undefined
    return held
  }

  async areUnderKvm(): Promise<boolean> {
    return (await this.#qemu.qmp.query(v.object({ enabled: v.boolean() }), 'query-kvm')).enabled
  }

  /**
   * Keeps the processors held until QEMU has begun to stop the guest, for which it needs them. While it is silent or late, they go on for
   * a moment now and then, since it may need them for that too.
   *
   * @param first - The present hold, which this ends.
   * @returns false if QEMU has not stopped the guest in the end, or `signal` has aborted
   */
  async holdUntilStop(first: AsyncDisposable, signal: AbortSignal): Promise<boolean> {
    const endMs = performance.now() + OWN_STOP_MS
    for (let held: AsyncDisposable | undefined = first; held !== undefined; held = await this.hold()) {
      await this.#awaitStop(signal)
      await held[Symbol.asyncDispose]()
      if ((await this.#qemu.qmp.status()) !== 'running') return true
      if (signal.aborted || performance.now() > endMs) break
    }
    return false
  }

  async #awaitStop(signal: AbortSignal): Promise<void> {
    for (const endMs = performance.now() + HOLD_MS; performance.now() < endMs && !signal.aborted; await sleep(POLL_MS)) {
      const status = await unlessAborted(AbortSignal.timeout(ANSWER_MS), this.#qemu.qmp.status()).catch(() => undefined)
      if (status !== 'running') return
    }
  }
}
