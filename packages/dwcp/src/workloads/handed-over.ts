// What is left of a workload that another cluster has taken.
import { DwcpError, decodeEnding, type WorkloadId } from '@dwcp/interface/internal'

export const HOLD_PREFIX = 'dwcp/holds/'

/** Undefined unless the workload has ended here because it was handed over. */
export function handedOverError(workload: WorkloadId, reason: string): DwcpError | undefined {
  const { cause, detail: cluster } = decodeEnding(reason)
  if (cause !== 'handed-over') return undefined
  return new DwcpError('ERR_CORE_HANDED_OVER', `workload ${workload} runs in the cluster ${cluster} now: ask there`, {
    details: { workload, cluster },
  })
}

/** Marks the spec of a workload that comes from another cluster. It is a class, so that no request of another node can bring one. */
export class ForeignArrival {
  readonly life: string
  readonly hold: () => Promise<void>

  constructor(life: string, hold: () => Promise<void>) {
    this.life = life
    this.hold = hold
  }
}
