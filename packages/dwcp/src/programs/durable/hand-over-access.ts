import { DwcpError, encodeEnding, type OwnershipLedger, type WorkloadId } from '@dwcp/interface/internal'
import type { LogShipping } from '@dwcp/wasm/durable'
import * as v from 'valibot'
import type { ArrivalOptions, Departure, HandOverAccess } from '../../extensions/hand-over-types.js'
import type { FleetView } from '../../fleet/fleet-view.js'
import { PROGRAM_KIND } from '../../kinds/kind-names.js'
import type { Runnable } from '../../kinds/run-spec.js'
import { nameTaken } from '../../workloads/free-name.js'
import { ForeignArrival, HOLD_PREFIX } from '../../workloads/handed-over.js'
import { requireNotStopped } from '../../workloads/stopped.js'
import type { WorkloadTable } from '../../workloads/workload-table.js'
import type { EffectParts } from '../calls/effect-runner.js'
import { EffectUsesSchema, whyEffectsFail } from '../calls/effect-uses.js'
import type { DurablePrograms } from './durable-programs.js'

interface HandOverParts extends Pick<EffectParts, 'options' | 'rules'> {
  readonly durable: { programs(): Promise<DurablePrograms> }
  readonly ownership: OwnershipLedger
  readonly table: WorkloadTable
  readonly view: FleetView
  readonly starter: {
    run(what: Runnable, options: Omit<ArrivalOptions, 'checkpoint' | 'hold' | 'life'> & { id: WorkloadId }): Promise<{ isNew?: boolean }>
  }
}

export function handOverAccess(parts: HandOverParts): HandOverAccess {
  const { ownership, table } = parts
  return {
    holdKey: (workload) => HOLD_PREFIX + workload,
    effectsOf: (workload) => table.programs.usesOf(workload),
    whyEffectsFail: (workload, uses) =>
      v.is(EffectUsesSchema, uses) ? whyEffectsFail(parts, workload, uses) : 'the list of its effects is malformed',
    depart: (workload) => depart(parts, workload),
    receive: (workload, options) => receive(parts, workload, options),
    review: async (workload) => (await parts.durable.programs()).holds.review(workload),
    async discard(workload, life, cluster) {
      const { ended, keepers } = (await ownership.current(workload)) ?? {}
      if (ended !== undefined || keepers === undefined) return true
      const programs = await parts.durable.programs()
      const here = programs.life.owned(workload) && programs.get(workload)
      const reason =
        cluster === undefined ? encodeEnding('ordered', 'its hand-over to this cluster was given up') : encodeEnding('handed-over', cluster)
      if (here?.position?.life === life) await programs.life.end(workload, reason, here)
      return here !== undefined
    },
  }
}

async function depart({ durable, ownership, table }: HandOverParts, id: WorkloadId): Promise<Departure> {
  if (!table.isDurable(id))
    throw new DwcpError('ERR_CORE_NOT_DURABLE', `${id} is not durable, and only durable programs can be handed over`)
  const programs = await durable.programs()
  const workload = programs.require(id)
  requireNotStopped(workload)
  const { logBytes, replayMs, takeOverMs, whenFewer } = workload.settings
  const shipping = workload.handOver()
  let isStopped = false
  return {
    life: workload.position?.life ?? '',
    epoch: ownership.known(id)?.epoch ?? 0,
    module: workload.module ?? new Uint8Array(0),
    durable: { logBytes, replayMs, takeOverMs, whenFewer },
    send: (sink, signal) => shipping.send(sink, signal),
    take: () => shipping.take(),
    throttle: (ratio) => shipping.throttle(ratio),
    safe: () => shipping.safe(),
    async stop() {
      await shipping.stop()
      isStopped = true
    },
    async release() {
      if (!isStopped) return shipping.resume()
      programs.holds.keep(workload, shipping)
    },
  }
}

async function receive(
  { durable, starter }: HandOverParts,
  id: WorkloadId,
  { checkpoint, hold, life, ...options }: ArrivalOptions,
): Promise<LogShipping> {
  const image = { lengthBytes: 0, stream: () => checkpoint }
  const spec = { kind: PROGRAM_KIND, isCheckpoint: true, image, arrival: new ForeignArrival(life, hold) }
  const { isNew } = await starter.run(spec, { ...options, id })
  const shipping = isNew ? (await durable.programs()).holds.shippingOf(id) : undefined
  if (shipping === undefined) throw nameTaken(id, 'end it')
  return shipping
}
