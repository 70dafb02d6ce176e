import { availableParallelism } from 'node:os'
import { LinkedAbort, messageOf, sleepUntilAborted } from '@dwcp/base'
import { PIPE_PAGE_BYTES } from '@dwcp/base/moves'
import type { Clock, LeftMemory, Logger, NodeId, Region, StateCodec, Workload } from '@dwcp/interface'
import { copyRuns, imageSink } from '@dwcp/native-rdma/internal/pipe'

const MAX_THREADS = 4
/** How long writing a baseline file is put off. It would compete with the workload's first answers, and with the other moves of a drain. */
const FILE_DELAY_MS = 1_000
const MAY_NOT_READ =
  "This node may not read the workload's process. Yama forbids that after a restart of the node, unless it has CAP_SYS_PTRACE, and so may a filter of system calls"

interface BaselineContext {
  readonly clock: Clock
  readonly closing: AbortSignal
  readonly codec: StateCodec
  readonly logger: Logger
}

interface Departure {
  readonly workload: Workload
  /** The target, which is undefined if it is on this host. */
  readonly link: NodeId | undefined
  readonly regions: readonly Region[]
  /** Resolves to whether the workload runs on its target. */
  readonly hasLeft: Promise<boolean>
}

/** Makes the baselines of workloads that have left, where the encoder has made none. No migration waits for its own baseline. */
export class LeftBaselines {
  readonly #context: BaselineContext
  readonly #making = new Map<string, { readonly made: Promise<unknown>; readonly needed: AbortController }>()

  constructor(context: BaselineContext) {
    this.#context = context
  }

  /** Resolves when the workload may be released. A baseline only saves bytes, so a failure is only logged. */
  async begin(departure: Departure): Promise<void> {
    const { id } = departure.workload
    const log = (error: unknown): undefined => {
      const lost = 'no baseline could be made; the way back will send everything'
      const { logger } = this.#context
      if (/operation not permitted/i.test(messageOf(error))) logger.warn({ workload: id, error }, `${lost}. ${MAY_NOT_READ}`)
      else logger.debug({ workload: id, error }, lost)
    }
    const memory = await departure.workload.readMemory?.().catch(log)
    if (memory === undefined) return
    const needed = new AbortController()
    const making = { needed, made: Promise.all([this.made(id), this.#make(departure, memory, needed.signal).catch(log)]) }
    this.#making.set(id, making)
    void making.made.then(() => this.#making.get(id) === making && this.#making.delete(id))
  }

  /** Resolves when no baseline of this workload is being made. A baseline that was put off is begun at once. */
  async made(workload: string): Promise<void> {
    const making = this.#making.get(workload)
    making?.needed.abort()
    await making?.made
  }

  /** Call this when the node is closing, which ends the copies. */
  async close(): Promise<void> {
    await Promise.all(this.#making.values().map(({ made }) => made))
  }

  async #make({ hasLeft, link, regions, workload }: Departure, memory: LeftMemory, needed: AbortSignal): Promise<void> {
    await using held = memory
    if (!(await hasLeft)) return
    const { clock, closing, codec } = this.#context
    if (held.keep) {
      using waking = new LinkedAbort(closing, needed)
      await sleepUntilAborted(clock, FILE_DELAY_MS, waking.signal)
      closing.throwIfAborted()
      return await held.keep(closing)
    }
    const { pages, source } = held
    // The other cores stay with the workloads that run here.
    const threads = Math.min(MAX_THREADS, Math.ceil(availableParallelism() / 2))
    await codec.makeBaseline?.({ workload: workload.id, regions, link, lengthBytes: pages.length * PIPE_PAGE_BYTES }, async (image) => {
      for await (const _ of copyRuns(source, imageSink(image), { pages, threads, signal: closing }));
    })
  }
}
