import { disposable } from '@dwcp/base'
import { DwcpError, encodeEnding, type WorkloadId } from '@dwcp/interface'
import type { LogShipping } from '@dwcp/migration/durable'
import * as v from 'valibot'
import { PROGRAM_KIND } from '../kinds/programs.js'
import { EffectUsesSchema, whyEffectsFail } from '../programs/effect-uses.js'
import { nameTaken } from '../workloads/free-name.js'
import { ForeignArrival, HOLD_PREFIX } from '../workloads/handed-over.js'
import { requireNotStopped } from '../workloads/stopped.js'
import type { ArrivalOptions, Departure, HandOverAccess } from './hand-over-types.js'
import type { FleetParts } from './node-fleet.js'
import { type NodeContext, type Runtime } from './runtime.js'

export function handOverAccess(context: NodeContext, runtime: Runtime, fleet: FleetParts): HandOverAccess {
  return {
    holdKey: (workload) => HOLD_PREFIX + workload,
    obeysHolds: (member) => fleet.view.metadata(member) && fleet.view.supports(member, 'holds'),
    effectsOf: (workload) => runtime.table.programs.usesOf(workload),
    whyEffectsFail: (workload, uses) =>
      v.is(EffectUsesSchema, uses) ? whyEffectsFail(context, workload, uses) : 'the list of its effects is malformed',
    carryWith(carry, overflow) {
      fleet.scheduler.federation = { carry, overflow }
      return disposable(() => void (fleet.scheduler.federation = undefined))
    },
    depart: (workload) => depart(runtime, workload),
    receive: (workload, options) => receive(runtime, fleet, workload, options),
    review: async (workload) => (await runtime.durable.open()).holds.review(workload),
    async discard(workload, life, cluster) {
      const { ended, keepers } = (await runtime.ownership.current(workload)) ?? {}
      if (ended !== undefined || keepers === undefined) return true
      const durable = await runtime.durable.open()
      const here = durable.owned(workload) && durable.loaded.get(workload)
      const reason =
        cluster === undefined ? encodeEnding('ordered', 'its hand-over to this cluster was given up') : encodeEnding('handed-over', cluster)
      if (here?.position?.life === life) await durable.end(workload, reason, here)
      return here !== undefined
    },
  }
}

async function depart({ durable, ownership, table }: Runtime, id: WorkloadId): Promise<Departure> {
  if (!table.isDurable(id))
    throw new DwcpError('ERR_CORE_NOT_DURABLE', `${id} is not durable, and only durable programs can be handed over`)
  const { holds, loaded } = await durable.open()
  const workload = loaded.require(id)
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
      holds.keep(workload, shipping)
    },
  }
}

async function receive(
  { durable }: Runtime,
  { scheduler }: FleetParts,
  id: WorkloadId,
  { checkpoint, hold, life, ...options }: ArrivalOptions,
): Promise<LogShipping> {
  const image = { lengthBytes: 0, stream: () => checkpoint }
  const spec = { kind: PROGRAM_KIND, isCheckpoint: true, image, arrival: new ForeignArrival(life, hold) }
  const { isNew } = await scheduler.run(spec, { ...options, id })
  const shipping = isNew ? (await durable.open()).holds.shippingOf(id) : undefined
  if (shipping === undefined) throw nameTaken(id, 'end it')
  return shipping
}
