import type { SimulationOptions } from '@dwcp/wasm/internal'
import type { Contender, Measurement } from '../../harness/suite.js'
import { type FleetOptions, openFleet } from './fleet.js'

export interface FleetSettings extends FleetOptions {
  readonly name: string
  readonly ours: boolean
  readonly options: SimulationOptions
}

/** Every run moves a new workload from A to B, so that nothing is known there already. */
export async function fleetContender(settings: FleetSettings, stack: AsyncDisposable[]): Promise<Contender> {
  const { name, ours, options } = settings
  const fleet = await openFleet(settings, stack)
  let runs = 0
  const run = async (): Promise<Measurement> => {
    const workload = `simulation-${++runs}`
    await fleet.a.run(workload, options)
    const { moved, seen } = await fleet.watched(workload, () => fleet.a.move({ workload, to: fleet.b.address }))
    await fleet.b.check(workload, options)
    await fleet.b.end(workload)
    return {
      downtime: seen.silenceMs,
      'usual gap': seen.usualMs,
      total: moved.totalMs,
      'raw bytes': moved.rawBytes,
      'wire bytes': moved.wireBytes,
      rounds: moved.rounds,
    }
  }
  return { name, ours, run }
}
