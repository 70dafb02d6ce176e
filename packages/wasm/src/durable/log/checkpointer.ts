import { existsSync } from 'node:fs'
import { type SerialQueue, sleepUntilAborted } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { moduleTraits } from '../../module/class-module.js'
import { type CheckpointSink, lendCheckpoint } from './checkpoint-copies.js'
import type { CheckpointPart, CheckpointState } from './checkpoint-format.js'
import type { CheckpointSchedule } from './checkpoint-schedule.js'
import { isDamage } from './disk-health.js'
import type { DiskSet } from './disk-set.js'
import type { Instance, Runtime } from './instance.js'
import type { LocalDisk } from './local-disk.js'
import { Sleeper } from './sleeper.js'

interface CheckpointerParts {
  readonly runtime: Runtime
  readonly disk: LocalDisk
  readonly epoch: number
  readonly schedule: CheckpointSchedule
  readonly ending: AbortSignal
  /** Keeps a sleeper from being loaded while its checkpoint is written. */
  readonly files: SerialQueue
  disks(): DiskSet
  instance(): Instance | Sleeper
  /** Runs a task while nothing else reads or writes a checkpoint, or replaces the instance. */
  exclusive(task: () => Promise<void>): Promise<void>
  /** Called when a checkpoint has failed, or one that was due has been written. */
  review(): void
}

type Write = Parameters<CheckpointSchedule['take']>[0]
type Amend = (state: CheckpointState) => CheckpointState

const RETRY_MS = 500

/** Takes the checkpoints of a workload on its owner. */
export class Checkpointer {
  readonly #parts: CheckpointerParts
  #isAtWork = false

  constructor(parts: CheckpointerParts) {
    this.#parts = parts
  }

  /** Writes the pages that have changed. The caller has the workload's turn. */
  take(amend?: Amend): Promise<void> {
    const { disk, epoch, files, runtime, schedule } = this.#parts
    const write: Write = async (cost, isRepeated) => {
      // If the files were damaged meanwhile, the memory is the only good copy on this node, and all of it is written anew.
      const instance = this.#parts.instance()
      const base = instance.hasBase && !isDamage(schedule.error) ? disk.state.memoryDigest : undefined
      const parts = instance.checkpoint(epoch, base === undefined ? undefined : { base, isRepeated, cost })
      await this.#parts.disks().checkpoint(amend === undefined ? parts : amended(parts, amend))
      instance.hasBase = true
      runtime.logger.debug(
        { workload: disk.id, pages: cost.pages, pausedMs: cost.pauseMsLongest, pausedMsTotal: cost.pauseMsTotal },
        'a checkpoint was taken',
      )
    }
    return files.run(() => this.#write(write))
  }

  /** Writes all pages to new files. The caller has the workload's turn. @returns false if some are only in the damaged ones */
  async takeWhole(): Promise<boolean> {
    const instance = this.#parts.instance()
    if (instance instanceof Sleeper) return false
    // A shard reads most pages from its image, and ends at one that is damaged. An image that was only deleted is still open.
    if (moduleTraits(instance.module).sleeps && existsSync(this.#parts.disk.imageFile.path)) return false
    instance.hasBase = false
    await this.take()
    return true
  }

  /** Writes the first checkpoint of an instance that replaces the present one. The caller has the workload's turn. */
  takeFirst(next: Instance): Promise<void> {
    const disks = this.#parts.disks()
    // No record leads to this index, so no disk gets past it without the checkpoint, and no record is replayed by other code.
    next.startIndex = disks.index + 1
    const parts = next.checkpoint(this.#parts.epoch)
    return this.#write(() => disks.checkpoint(parts))
  }

  /** Writes what has changed in an instance that has got another module, and that module. Its index is like that of a first one. */
  takeWithModule(instance: Instance): Promise<void> {
    const { disk, epoch } = this.#parts
    instance.startIndex++
    return this.#write((cost) =>
      this.#parts
        .disks()
        .checkpoint(instance.checkpoint(epoch, { base: disk.state.memoryDigest, isRepeated: false, cost, hasModule: true })),
    )
  }

  /** Takes a checkpoint, and gives it whole to `sink`. */
  readonly lend = (sink: CheckpointSink, signal: AbortSignal | undefined, check?: () => void): Promise<void> =>
    this.#parts.exclusive(async () => {
      check?.()
      await this.take()
      await lendCheckpoint(this.#parts.disk, sink, [signal, this.#parts.ending])
    })

  /** Takes a checkpoint in the background, if one is due and none is being taken. */
  async takeIfDue(): Promise<void> {
    const { ending, schedule } = this.#parts
    if (this.#isAtWork || !schedule.isDue(this.#parts.disks().logBytes)) return
    this.#isAtWork = true
    const isRepeated = schedule.error !== undefined
    try {
      await this.#parts.exclusive(() => this.take())
    } catch (error) {
      if (!isRepeated && !ending.aborted) this.warn(error)
      await sleepUntilAborted(systemClock, RETRY_MS, ending)
    }
    this.#isAtWork = false
    this.#parts.review()
  }

  warn(error: unknown): void {
    const { disk, runtime } = this.#parts
    runtime.logger.warn({ workload: disk.id, error }, 'a checkpoint could not be written; the log still has every answer')
  }

  async #write(write: Write): Promise<void> {
    try {
      await this.#parts.schedule.take(write)
    } catch (error) {
      // An idle program would give no other occasion to repeat it.
      this.#parts.review()
      throw error
    }
  }
}

async function* amended(parts: AsyncIterable<CheckpointPart>, amend: Amend): AsyncGenerator<CheckpointPart> {
  for await (const part of parts) yield part.kind === 'state' ? { kind: 'state', state: amend(part.state) } : part
}
