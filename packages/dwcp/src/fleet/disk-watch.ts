import { once } from 'node:events'
import { type FileHandle, open, readdir, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { performance } from 'node:perf_hooks'
import { Worker } from 'node:worker_threads'
import { every, HANG_MS, HangWatch, isSystemError, messageOf, OwnTime, withoutUndefined } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { Broadcast } from '../broadcast.js'
import type { DiskFault, DiskStatus, ReportedProblem } from '../workloads/health-types.js'

interface DiskWatchParts {
  readonly dataDirectory: string
  /** Whether a workload or a group depends on the disks. Otherwise they are spared most syncs. */
  readonly isInUse: () => boolean
}

type ProbeParts = Pick<DiskWatchParts, 'isInUse'> & { readonly onChange: () => void }

const PAUSE_MS = { inUse: 1_500, idle: 60_000 }
/** A sync that has waited this long may only be queued behind other work of libuv's pool, so a thread of its own tries another. */
const OVERDUE_MS = 3_000
const FULL_BYTES = 256 << 10
/** A disk is slow when so many syncs in a row have each taken this long. */
const SLOW = { syncs: 8, ms: 400 }
/** How often the process looks during a sync whether it stalls. It is then late to see the end, so the time says nothing about the disk. */
const STALL_LOOK_MS = 25
const PROBE_NAME = '.disk-probe'
const BYTE = Uint8Array.of(1)
const SYNC_IN_THREAD = `
const fs = require('node:fs')
const { workerData: file } = require('node:worker_threads')
fs.writeSync(file, Uint8Array.of(1), 0, 1, 0)
fs.fdatasyncSync(file)`

/** Syncs a byte again and again on each file system of a node's directory, since a disk that hangs tells nobody. */
export class DiskWatch implements Disposable {
  /** Tells when `fault` may have changed. */
  readonly changes: Broadcast<undefined> = new Broadcast()
  readonly #parts: DiskWatchParts & ProbeParts
  readonly #probes: DiskProbe[]

  constructor(parts: DiskWatchParts) {
    this.#parts = { ...parts, onChange: () => this.changes.send(undefined) }
    this.#probes = [new DiskProbe(parts.dataDirectory, this.#parts)]
  }

  /** The worst that holds for one of the disks. */
  get fault(): DiskFault | undefined {
    return (['failed', 'full'] as const).find((fault) => this.#probes.some((probe) => probe.fault === fault))
  }

  /** Adds the folders that are other file systems, as that of the machines often is. */
  async findMounts(): Promise<void> {
    const { dataDirectory } = this.#parts
    const devices = new Set([(await stat(dataDirectory)).dev])
    for (const name of await readdir(dataDirectory)) {
      const found = await stat(join(dataDirectory, name)).catch(() => undefined)
      if (!found?.isDirectory() || devices.has(found.dev)) continue
      devices.add(found.dev)
      this.#probes.push(new DiskProbe(join(dataDirectory, name), this.#parts))
    }
  }

  /** Resolves when a sync on each disk has ended, also if it has failed. */
  async syncNow(): Promise<void> {
    await Promise.allSettled(this.#probes.map((probe) => probe.syncNow()))
  }

  statuses(): readonly DiskStatus[] {
    return this.#probes.map((probe) => probe.status)
  }

  problems(): readonly ReportedProblem[] {
    return this.#probes.flatMap(({ problem }) => (problem === undefined ? [] : [{ kind: 'disk', message: problem }]))
  }

  [Symbol.dispose](): void {
    this.changes.close()
    for (const probe of this.#probes) probe[Symbol.dispose]()
  }
}

/** Watches one file system, through a file that has no name. */
class DiskProbe implements Disposable {
  readonly #directory: string
  readonly #parts: ProbeParts
  readonly #watch: HangWatch
  #file: FileHandle | undefined
  #running: Promise<void> = Promise.resolve()
  #extraSync: Promise<void> | undefined
  /** When the last probe has succeeded. */
  #doneMs = Number.NEGATIVE_INFINITY
  /** When the sync began that is still open. */
  #beganMs: number | undefined
  /** Why the last probe has failed, if it has. */
  #error: unknown
  #space: Pick<DiskStatus, 'freeBytes' | 'sizeBytes'> = {}
  #isFull = false
  #syncMs: number | undefined
  #slowSyncs = 0

  constructor(directory: string, parts: ProbeParts) {
    this.#directory = directory
    this.#parts = parts
    this.#watch = new HangWatch({
      ask: () => (this.#running = this.#probeIfDue()),
      reason: () => new Error(`the disk of ${directory} has failed`),
      onChange: parts.onChange,
    })
  }

  get fault(): DiskFault | undefined {
    return this.#watch.signal.aborted ? 'failed' : this.#isFull ? 'full' : undefined
  }

  get status(): DiskStatus {
    const openMs = this.#beganMs === undefined ? undefined : performance.now() - this.#beganMs
    const syncMs = openMs === undefined ? this.#syncMs : Math.max(openMs, this.#syncMs ?? 0)
    return { directory: this.#directory, ...this.#space, ...withoutUndefined({ syncMs, fault: this.fault }) }
  }

  get problem(): string | undefined {
    const disk = `the disk of ${this.#directory}`
    const why = this.#error === undefined ? 'hangs' : `fails (${messageOf(this.#error)})`
    if (this.fault === 'failed') return `${disk} ${why}, and has completed no sync for ${HANG_MS / 1000} s: repair it, or replace the host`
    if (this.fault === 'full') return `${disk} is full: make room`
    return this.#slowSyncs >= SLOW.syncs ? `${disk} is slow: each sync takes ${SLOW.ms} ms or more` : undefined
  }

  /** Callers share a sync, since each one that hangs takes a thread of libuv's pool. */
  async syncNow(): Promise<void> {
    this.#extraSync ??= this.#file && syncByte(this.#file).finally(() => (this.#extraSync = undefined))
    await this.#extraSync
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]()
    const close = (): Promise<void> | undefined => this.#file?.close()
    this.#running.then(close, close).catch(() => undefined)
  }

  async #probeIfDue(): Promise<void> {
    const isUrgent = this.#parts.isInUse() || this.#isFull
    if (performance.now() < this.#doneMs + (isUrgent ? PAUSE_MS.inUse : PAUSE_MS.idle)) return
    let isFull = false
    this.#beganMs = performance.now()
    const time = new OwnTime(systemClock)
    const looks = every(time, STALL_LOOK_MS, () => undefined)
    try {
      await this.#sync()
      this.#syncMs = performance.now() - this.#beganMs
      if (this.#syncMs < SLOW.ms) this.#slowSyncs = 0
      else if (time.stalledMs === 0) this.#slowSyncs += 1
    } catch (error) {
      isFull = isSystemError(error, 'ENOSPC', 'EDQUOT')
      this.#error = error
      if (!isFull) throw error
    } finally {
      looks[Symbol.dispose]()
      this.#beganMs = undefined
    }
    this.#error = undefined
    // Some file systems do not tell their size.
    const { bavail = 0, blocks = 0, bsize = 0 } = (await statfs(this.#directory).catch(() => undefined)) ?? {}
    if (blocks > 0) this.#space = { freeBytes: bavail * bsize, sizeBytes: blocks * bsize }
    isFull ||= blocks > 0 && bavail * bsize < FULL_BYTES
    this.#doneMs = performance.now()
    if (isFull === this.#isFull) return
    this.#isFull = isFull
    this.#parts.onChange()
  }

  async #sync(): Promise<void> {
    const path = join(this.#directory, PROBE_NAME)
    if (this.#file === undefined) {
      this.#file = await open(path, 'w', 0o600)
      await rm(path, { force: true })
    }
    const file = this.#file
    let second: Promise<void> | undefined
    const timer = setInterval(() => void (second ??= this.#syncInThread(file).finally(() => (second = undefined))), OVERDUE_MS).unref()
    try {
      await syncByte(file)
    } finally {
      clearInterval(timer)
      // The file must stay open as long as the thread uses its number.
      await second
    }
  }

  async #syncInThread({ fd }: FileHandle): Promise<void> {
    const worker = new Worker(SYNC_IN_THREAD, { eval: true, name: 'dwcp disk probe', execArgv: [], workerData: fd })
    worker.unref()
    await once(worker, 'exit').then(
      () => this.#watch.heard(),
      () => undefined,
    )
  }
}

async function syncByte(file: FileHandle): Promise<void> {
  await file.write(BYTE, 0, 1, 0)
  await file.datasync()
}
