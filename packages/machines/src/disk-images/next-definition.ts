// A change to a machine that runs is kept beside its disks, and travels with them. It is no part of what a move compares, so it blocks none.
import { isDeepStrictEqual } from 'node:util'
import { unlessAborted, withoutUndefined } from '@dwcp/base'
import { amendLineage, readLineage } from '../disks/lineage.js'
import { machineError, namingFullDisk } from '../errors.js'
import { inlineName, readInlineName } from '../qemu/inline-definition.js'
import type { MachineFiles, MachineRecord } from '../qemu/machine-files.js'
import type { MachineSite } from '../qemu/machine-site.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { sizeOfDisk } from '../qemu/recorded-settings.js'
import { type Change, describeChange, parseChange, requireSameImages, unappliedIn, withChange, withoutShrinking } from './changes.js'
import { requireBoot } from './next-boot.js'
import { hasSeed, holdsSeed, readSeedData, readWaitingSeed, withKeptParts, writeWaitingSeed } from './seed.js'

interface NextParts {
  readonly record: MachineRecord
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly site: MachineSite
  /** Present if the machine is durable. */
  readonly replica: { gate(): Promise<void> | undefined; tell(question: object, signal: AbortSignal): Promise<void> } | undefined
}

interface Changed {
  readonly pending?: string
  readonly ignored?: string
}

/** The definition that a running machine without a file gets at its next start. */
export class NextDefinition {
  /** What will change then, in words. */
  pending: string | undefined
  /** The disks that its start has taken out. */
  removedAtStart: readonly string[] = []
  #onChange: (() => void) | undefined
  /** Set until the replicas have the last change, so that an order which is repeated waits for them again. */
  #isUnconfirmed = false
  readonly #parts: NextParts
  readonly #read: Promise<void>

  constructor(parts: NextParts) {
    this.#parts = parts
    this.#read = this.review()
  }

  /** Call this when a disk has grown. Best effort, since only the status depends on it. */
  review(): Promise<void> {
    return readLineage(this.#parts.files)
      .then((lineage) => this.#show(lineage?.next))
      .catch(() => undefined)
  }

  follow(listener: () => void): void {
    this.#onChange = listener
  }

  /**
   * Adds a change to those that wait. One that names what the machine has takes such a change back.
   *
   * @param freeBytes - The most memory that the node could give it.
   */
  change(given: unknown, signal: AbortSignal, freeBytes: number = Number.POSITIVE_INFINITY): Promise<Changed> {
    const { record, site } = this.#parts
    return this.#change(given, signal, freeBytes).catch((error: unknown) =>
      Promise.reject(namingFullDisk(error, record.id, site.directory)),
    )
  }

  async #change(given: unknown, signal: AbortSignal, freeBytes: number): Promise<Changed> {
    const { files, record, replica, site } = this.#parts
    const { definition, id } = record
    await this.#read
    const change = parseChange(given)
    const now = readInlineName(definition.name)
    const waiting = readInlineName((await readLineage(files))?.next ?? definition.name)
    requireSameImages(id, now, change, () => false)
    const sizes = await this.#sizes()
    const wanted = withoutShrinking(withChange(waiting, change, now), now, sizes)
    if (change.allow !== undefined) site.network.requireCalls(id, { ...definition, allow: wanted.allow })
    await requireBoot(site, id, { now, waiting, wanted }, freeBytes)
    const cloudInit = await withKeptParts(files, change, waiting.seeds !== now.seeds)
    const seeds = cloudInit === undefined ? waiting.seeds : await this.#storeSeed(cloudInit, now.seeds, waiting.seeds)
    const name = inlineName({ ...wanted, seeds })
    const next = name === definition.name ? undefined : name
    if (name !== inlineName(waiting) || this.#isUnconfirmed) {
      this.#isUnconfirmed = true
      await amendLineage(files, { next })
      await this.#show(next)
      // A change that was confirmed must outlive this host.
      await replica?.tell({ step: 'next', next }, signal)
      await unlessAborted(signal, Promise.resolve(replica?.gate()))
      this.#isUnconfirmed = false
    }
    const others = [...this.removedAtStart, ...waiting.disks.map((disk) => disk.name)].map((disk) => [disk, 0] as const)
    const known = new Map([...others, ...now.disks.map((disk, index) => [disk.name, sizes[index] ?? 0] as const)])
    return withoutUndefined({ pending: this.pending, ignored: unappliedIn(id, change, known, waiting.disks) })
  }

  /** @returns the `seeds` of the next start */
  async #storeSeed(given: NonNullable<Change['cloudInit']>, now: number, waiting: number): Promise<number> {
    const { files, qemu, record, site } = this.#parts
    const { id } = record
    const data = await readSeedData(site, id, given)
    if (!hasSeed(files)) {
      if (Object.values(given).every((part) => part === true)) return 1
      throw machineError('ERR_MACHINE_STATE', `${id} runs without a drive for cloud-init: stop it, and start it with that data`)
    }
    const isPresent = await holdsSeed(files, data)
    const stored = waiting === now ? undefined : await readWaitingSeed(files)
    if (isPresent ? stored === undefined : isDeepStrictEqual(stored, data)) return waiting
    // The QEMU of a guest that has arrived paused may not write to its disks yet.
    if ((await qemu.qmp.status()) !== 'running')
      throw machineError('ERR_MACHINE_STATE', `${id} stands still, so its data for cloud-init cannot be changed: let it run first`)
    await writeWaitingSeed(files, qemu, isPresent ? undefined : data)
    return isPresent ? now : waiting + 1
  }

  #sizes(): Promise<readonly number[]> {
    const { files, record } = this.#parts
    return Promise.all(files.disksOf(record.definition).map(sizeOfDisk))
  }

  async #show(next: string | undefined): Promise<void> {
    const { name } = this.#parts.record.definition
    const wanted = next && withoutShrinking(readInlineName(next), readInlineName(name), await this.#sizes())
    const changes = wanted && describeChange(name, inlineName(wanted))
    const former = this.pending
    this.pending = changes ? `at its next start it gets ${changes}` : undefined
    if (this.pending !== former) this.#onChange?.()
  }
}
