import { DwcpError, type NodeId, type WorkloadId, type WorkloadImage } from '@dwcp/interface'
import type { FleetCalls } from './fleet-calls.js'
import type { RunRequest } from './fleet-messages.js'
import type { Launches } from './launches.js'

interface StateRestoreParts {
  readonly self: NodeId
  readonly calls: FleetCalls
  readonly launches: Launches
  readonly durable: {
    restore(workload: WorkloadId, epoch: number, checkpoint: WorkloadImage): Promise<void>
    abandonCopy(workload: WorkloadId, epoch: number): Promise<void>
  }
}

/** The workload whose state is replaced. Its owner refuses the order in another epoch, so a late one hits no namesake. */
type Target = { readonly workload: WorkloadId; readonly epoch: number }

/** A checkpoint travels as it does for the start of a workload, but needs no room. */
const LAUNCH = { needs: { demand: { cpuMilli: 0, memoryBytes: 0 }, nodeLabels: {} }, fields: { isCheckpoint: true } } as const

/** Brings the checkpoint of a backup to the owner of a durable workload, which goes on from it. */
export class StateRestores {
  readonly #parts: StateRestoreParts

  constructor(parts: StateRestoreParts) {
    this.#parts = parts
  }

  async send(
    { epoch, owner, workload }: Target & { readonly owner: NodeId },
    checkpoint: WorkloadImage,
    signal: AbortSignal,
  ): Promise<void> {
    const { calls, durable, launches, self } = this.#parts
    if (owner === self) return durable.restore(workload, epoch, checkpoint)
    await launches.send({ ...LAUNCH, workload, image: checkpoint }, { to: owner, signal }, ({ image }) =>
      calls.call(owner, { kind: 'restore', workload, epoch, image }, signal),
    )
  }

  /** Has the owner give up the only copy, which is missing or damaged. Only a version that takes this call reports such a loss. */
  async abandonCopy({ epoch, owner, workload }: Target & { readonly owner: NodeId }, signal: AbortSignal): Promise<void> {
    const { calls, durable, self } = this.#parts
    await (owner === self ? durable.abandonCopy(workload, epoch) : calls.call(owner, { kind: 'abandon-copy', workload, epoch }, signal))
  }

  /** @throws `ERR_CORE_NO_IMAGE` until the checkpoint has arrived */
  receive({ epoch, image, workload }: Target & Required<Pick<RunRequest, 'image'>>): Promise<void> {
    const { durable, launches } = this.#parts
    return launches.receive({ ...LAUNCH, kind: 'run', workload, image }, ({ image: checkpoint }) =>
      checkpoint
        ? durable.restore(workload, epoch, checkpoint)
        : Promise.reject(new DwcpError('ERR_CORE_NO_IMAGE', 'no checkpoint was sent')),
    )
  }
}
