import { randomUUID } from 'node:crypto'
import { statSync } from 'node:fs'
import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { withoutUndefined } from '@dwcp/base'
import type { CopyCheck, CopyVerdict, DiskStore, HostedWorkload, WorkloadDisks, WorkloadId } from '@dwcp/interface'
import { finalStateOf } from '../../disks/final-mark.js'
import { amendLineage, type Lineage, readLineage, writeLineage } from '../../disks/lineage.js'
import { machineError, namingFullDisk } from '../../errors.js'
import { MachineFiles } from '../../qemu/machine-files.js'
import type { MachineSite } from '../../qemu/machine-site.js'
import { wasCutOff } from '../../qemu/running/end-causes.js'
import { readCopyRecord } from '../../replication/primary/copy-record.js'
import { contentOf, readChecksums, verifyWhileOff } from './checksums.js'
import { OffMachine } from './off-machine.js'

const STANDING = { copy: 'copy', leaving: 'unsettled', arrived: 'unsettled' } as const

/** Tells a node which disks of machines it has. */
export class MachineDisks implements DiskStore<HostedWorkload> {
  readonly #site: MachineSite

  constructor(site: MachineSite) {
    this.#site = site
  }

  async list(): Promise<readonly WorkloadDisks[]> {
    const all: WorkloadDisks[] = []
    for (const entry of await readdir(this.#site.directory)) {
      const files = new MachineFiles(join(this.#site.directory, entry))
      // A directory that cannot be read is left out here. A start finds it by name, and reports the reason.
      const lineage = await readLineage(files).catch(() => undefined)
      if (lineage !== undefined && this.#site.filesOf(lineage.id).directory === files.directory) all.push(await describe(files, lineage))
    }
    return all
  }

  async find(id: WorkloadId): Promise<WorkloadDisks | undefined> {
    const lineage = await this.#lineageOf(id)
    return lineage && describe(this.#site.filesOf(id), lineage)
  }

  async writeNote(id: WorkloadId, note: string): Promise<void> {
    await this.#require(id)
    await amendLineage(this.#site.filesOf(id), { id, note, failure: undefined, fault: undefined }).catch((error: unknown) =>
      Promise.reject(namingFullDisk(error, id, this.#site.directory)),
    )
  }

  async open(id: WorkloadId): Promise<HostedWorkload> {
    const files = this.#site.filesOf(id)
    const lineage = await this.#require(id)
    if ((await files.readMark()) !== undefined) throw machineError('ERR_MACHINE_DISKS', `the disks of ${id} on this node are not its own`)
    // The target would take its first checksums of what is damaged.
    const damage = (await readChecksums(files))?.damage
    if (damage !== undefined) throw machineError('ERR_MACHINE_DISKS', `the disks of ${id} on this node are bad: ${damage}`)
    // Disks of 3.0.0 keep their identity when their record is written anew.
    await writeLineage(files, lineage)
    return new OffMachine(this.#site, id, this.#site.claim(id))
  }

  async markAsCopy(id: WorkloadId): Promise<void> {
    using _claim = this.#site.claim(id)
    const files = this.#site.filesOf(id)
    // Disks with a copy record still belong to a replica set, whose follower decides what becomes of them.
    if ((await files.readMark()) !== undefined || (await readCopyRecord(files)) !== undefined) return
    const { damage, disks = [] } = (await readChecksums(files)) ?? {}
    // What was written to them while they were off may be an operator's work. With the stamps from before that, nothing overwrites it.
    if (damage !== undefined && disks.length > 0) await files.writeMark({ disks: 'copy', stamps: disks.map(({ stamp }) => stamp) })
    else await files.markAsCopy(undefined)
  }

  verify(id: WorkloadId, check: CopyCheck): Promise<CopyVerdict> {
    return verifyWhileOff(this.#site, id, check)
  }

  async delete(id: WorkloadId): Promise<void> {
    using _claim = await this.#site.claimSoon(id)
    const files = this.#site.filesOf(id)
    // The marker file keeps what a crash leaves of the disks from booting.
    await files.writeMark({ disks: 'copy', isArriving: true })
    for (const path of files.presentDisks()) await rm(path)
    await files.remove()
  }

  async #require(id: WorkloadId): Promise<Lineage> {
    const lineage = await this.#lineageOf(id)
    if (lineage !== undefined) return lineage
    throw machineError('ERR_MACHINE_DISKS', `this node has no disks of ${id}`)
  }

  /** 3.0.0 did not sync its record, so a power loss may have left disks without a name. They are found by the hash of that. */
  async #lineageOf(id: WorkloadId): Promise<Lineage | undefined> {
    const files = this.#site.filesOf(id)
    const changedAt = (): bigint | undefined => statSync(files.directory, { bigint: true, throwIfNoEntry: false })?.ctimeNs
    const before = changedAt()
    const lineage = await readLineage(files)
    // A directory that is being replaced lacks its lineage only for a moment.
    if (lineage !== undefined || !files.hasDisks || this.#site.isInUse(id)) return lineage && { ...lineage, id }
    if (changedAt() !== before) return this.#lineageOf(id)
    const adopted = { id, machine: id, identity: randomUUID(), generation: 0, replaces: [] }
    await writeLineage(files, adopted)
    return adopted
  }
}

async function describe(files: MachineFiles, { failure, fault, machine, next: _next, ...lineage }: Lineage): Promise<WorkloadDisks> {
  const mark = await files.readMark()
  const sizes = await Promise.all(files.presentDisks().map((path) => spaceOf(path)))
  const sizeBytes = sizes.reduce((sum, bytes) => sum + bytes, 0)
  const settings = (await files.readRecord().catch(() => undefined))?.definition.durable
  const sums = await readChecksums(files)
  const final = mark && (await finalStateOf(files, mark))
  const damage = sums?.damage ?? final?.damage
  const checked = withoutUndefined({ replicas: settings?.replicas, checksum: sums && contentOf(sums), damage })
  const disks = { ...lineage, fields: { machine }, sizeBytes, ...checked, ...(wasCutOff(files) && { wasCutOff: true }) }
  const epoch = final && (damage === undefined ? { finalEpoch: final.epoch } : { damagedEpoch: final.epoch })
  if (mark !== undefined) return { ...disks, standing: STANDING[mark.disks], ...epoch }
  const missing = await files.missingDisks()
  if (missing.length > 0) return { ...disks, standing: 'own', isIncomplete: true, problem: `has lost ${missing.join(' and ')}` }
  if (damage !== undefined) return { ...disks, standing: 'own', problem: `has bad disks: ${damage}` }
  if (failure !== undefined) return { ...disks, standing: 'own', problem: `has failed to start: ${failure}` }
  return {
    ...disks,
    standing: 'own',
    ...(fault !== undefined && { problem: `is off, since ${fault}: see its logs, and start it, or stop it to leave it off` }),
  }
}

/** Returns the space that a file takes. One that exists counts, also if its file system has not allocated any yet. */
function spaceOf(path: string): Promise<number> {
  return stat(path).then(
    ({ blocks }) => Math.max(1, blocks) * 512,
    () => 0,
  )
}
