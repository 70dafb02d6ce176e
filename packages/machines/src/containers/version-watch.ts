import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { SerialQueue, withoutUndefined } from '@dwcp/base'
import type { ImageStatus } from '@dwcp/interface'
import { placeVolumes } from '../qemu/image-volumes.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { sizeOfDisk } from '../qemu/recorded-settings.js'
import { readVersions, type Versions } from './versions.js'

const POLL_MS = 1000
/** A guest can also reboot by itself, so the disk is read this often while a change waits for that. */
const PENDING_POLL_MS = 5000

export const isSettled = ({ state }: Versions): boolean => state === 'passed' || state === 'failed'

/** Tells the versions and the volumes of a running machine. They are read from its disks, so each node that it comes to knows them. */
export class VersionWatch {
  /** Absent until the disks have been read. */
  status: ImageStatus | undefined
  readonly #files: MachineFiles
  readonly #closed: AbortSignal
  readonly #reads = new SerialQueue()
  #last: Versions | undefined
  #onChange: (() => void) | undefined
  #timer: NodeJS.Timeout | undefined
  #settling: Promise<Versions | undefined> | undefined

  /** @param closed - Aborts when the node lets go of the machine. */
  constructor(files: MachineFiles, closed: AbortSignal) {
    this.#files = files
    this.#closed = closed
  }

  /** What the guest lacks of what is wanted of it. */
  get pending(): string | undefined {
    return this.#last?.hasNewEnv ? 'at its next boot it gets changed settings or secrets' : undefined
  }

  /** Takes the one function that is called at each change. The machine may be on trial when it starts, arrives or is found. */
  follow(onChange: () => void): void {
    this.#onChange = onChange
    void this.settled()
  }

  /** Reads the disks now. Call this after each change of the settings or of a size. */
  async read(): Promise<Versions> {
    const versions = await this.#read(false)
    if (!isSettled(versions)) void this.settled()
    return versions
  }

  /** Waits for the guest's verdict. It is undefined if the node lets go of the machine first. */
  settled(): Promise<Versions | undefined> {
    const poll = async (): Promise<Versions | undefined> => {
      while (!this.#closed.aborted) {
        // A read beside a QEMU that writes can fail.
        const versions = await this.#read(true).catch(() => undefined)
        if (versions !== undefined && isSettled(versions)) return versions
        await sleep(POLL_MS, undefined, { signal: this.#closed, ref: false }).catch(() => undefined)
      }
      return undefined
    }
    this.#settling ??= poll().finally(() => (this.#settling = undefined))
    return this.#settling
  }

  #read(keepsSettings: boolean): Promise<Versions> {
    return this.#reads.run(async () => {
      const versions = await readVersions(this.#files, keepsSettings ? this.#last?.settings : undefined)
      const status = await this.#describe(versions)
      const isSame = versions.hasNewEnv === this.#last?.hasNewEnv && isDeepStrictEqual(status, this.status)
      this.#last = versions
      if (versions.hasNewEnv) this.#readLater()
      if (this.#closed.aborted || isSame) return versions
      this.status = status
      this.#onChange?.()
      return versions
    })
  }

  #readLater(): void {
    clearTimeout(this.#timer)
    if (!this.#closed.aborted) this.#timer = setTimeout(() => void this.#read(true).catch(() => this.#readLater()), PENDING_POLL_MS).unref()
  }

  async #describe(versions: Versions): Promise<ImageStatus> {
    const { good, reason, settings, state } = versions
    const volumes = placeVolumes(settings.volumes, (state === 'failed' ? good : settings).mounts).map(async (volume) => ({
      ...volume,
      sizeBytes: await sizeOfDisk(this.#files.disk(volume.disk)),
    }))
    return {
      id: good.id,
      ...withoutUndefined({
        label: good.label,
        formerId: state === 'passed' ? settings.former?.id : undefined,
        trialId: isSettled(versions) || settings.former === undefined ? undefined : settings.id,
        failure: state === 'failed' ? { id: settings.id, reason } : undefined,
      }),
      volumes: await Promise.all(volumes),
    }
  }
}
