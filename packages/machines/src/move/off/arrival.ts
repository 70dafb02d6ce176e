import type { Digest, Grant, HostedWorkload, HostingTarget, PageSink, StateChunk, WorkloadManifest } from '@dwcp/interface'
import { arrivingLineage, readLineage } from '../../disks/lineage.js'
import { machineError } from '../../errors.js'
import type { ReplicaDisks } from '../../replication/primary/linked-disks.js'
import type { MoveSite } from '../move-site.js'
import { MachineTarget } from '../target/machine-target.js'
import { OFF_FORMAT_VERSION } from './off-machine.js'
import { OffTarget } from './off-target.js'

/** Receives a machine, whether it is on or off, and gives its disks their next generation. */
export class Arrival implements HostingTarget {
  readonly borrowsPages = true
  readonly #site: MoveSite
  readonly #running: MachineTarget
  #target: MachineTarget | OffTarget

  /** @param replica - The copy that this node keeps of a durable machine. */
  constructor(site: MoveSite, replica?: ReplicaDisks) {
    this.#site = site
    this.#running = new MachineTarget(site, replica)
    this.#target = this.#running
  }

  get former(): Digest | undefined {
    return this.#running.keptState
  }

  get extensions(): readonly string[] {
    return this.#running.extensions
  }

  get replies(): HostingTarget['replies'] {
    return this.#target.replies
  }

  async prepare(manifest: WorkloadManifest, onLikely?: () => void): Promise<void> {
    const lineage = arrivingLineage(manifest)
    const files = this.#site.filesOf(manifest.workload)
    const [mark, own] = await Promise.all([files.readMark(), readLineage(files)])
    if (mark !== undefined && own !== undefined && lineage.replaces.includes(own.identity) && files.hasDisks) {
      const message = `the target has a copy of the disks that ${lineage.id} had before it got blank or forced ones, which may be the last`
      throw machineError(
        'ERR_MACHINE_DISKS',
        `${message}. If it is no longer needed, delete it: dwcp delete-disks ${lineage.id} --on <target>`,
      )
    }
    // A crash can keep the outcome of a move out of the marker file. If the same disks now come from another node, the machine has gone on
    // there.
    const isOutdated = mark !== undefined && own?.identity === lineage.identity && own.generation <= lineage.generation
    const run = isOutdated ? mark.run : manifest.requires['run']
    if (manifest.version === OFF_FORMAT_VERSION) {
      this.#target = new OffTarget(this.#site, lineage, run)
      return this.#target.prepare(manifest)
    }
    if (isOutdated && mark.disks !== 'copy') {
      using _claim = await this.#site.claimSoon(manifest.workload)
      await files.writeMark({ ...mark, run: manifest.requires['run'] })
    }
    await this.#running.prepare(manifest, onLikely)
  }

  import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    return this.#target.import(chunks)
  }

  store(chunks: AsyncIterable<StateChunk>, name: Digest): Promise<void> {
    return this.#running.store(chunks, name)
  }

  async sink(region: number, run: { readonly lengthBytes: number; readonly threads: number }): Promise<PageSink> {
    return this.#target.sink(region, run)
  }

  sync(): Promise<void> {
    return this.#target.sync()
  }

  start(grant: Grant): Promise<HostedWorkload> {
    return this.#target.start(grant)
  }

  discard(): Promise<void> {
    return this.#target.discard()
  }

  detach(): Promise<void> {
    return this.#target.detach()
  }
}
