import { messageOf } from '@dwcp/base'
import { namesOf } from '@dwcp/control/internal'
import type { FleetMigrateOptions, FleetMigrationReport } from '@dwcp/core'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { Parts } from '../parts.js'
import { type Figures, type Manifest, refusal } from './messages.js'

/**
 * Hands the shards of a program over one after the other, each from its own node. The first shard goes last, so an order that has broken
 * off still finds the program here, and is completed by giving it again.
 *
 * @param sendFirst - Hands the first shard over, which runs on this node.
 * @returns the longest pause of a shard, and the bytes of all.
 */
export async function handOverShards(
  { control, node }: Parts,
  { cluster, manifest, options }: { readonly cluster: string; readonly manifest: Manifest; readonly options: FleetMigrateOptions },
  sendFirst: () => Promise<Figures>,
): Promise<Figures> {
  const { name } = manifest.spec
  const [, ...later] = namesOf(manifest.spec)
  const places = later.map((shard) => ({ shard, at: control.handOvers.clusterOf(shard) }))
  const stray = places.find(({ at }) => at !== undefined && at !== cluster)
  if (stray !== undefined) throw refusal(`${stray.shard} is in the cluster ${stray.at}: bring it back first, or hand ${name} over to there`)
  const left = places.filter(({ at }) => at === undefined)
  const reports: FleetMigrationReport[] = []
  try {
    for (const { shard } of left) reports.push(await node.fleet.migrate(shard, `cluster:${cluster}`, options))
    return reports.reduce(joined, await sendFirst())
  } catch (cause) {
    const gone = later.length - left.length + reports.length
    if (gone === 0 || !isDwcpError(cause)) throw cause
    const state = `${gone} of the ${later.length + 1} shards of ${name} are in ${cluster}: fix that and run this command again, or move them back`
    throw new DwcpError(cause.code, `${messageOf(cause)}; ${state}`, { cause, details: cause.details, retryable: cause.retryable })
  }
}

const joined = (sum: Figures, { pausedMs, rawBytes, wireBytes }: Figures): Figures => ({
  epoch: sum.epoch,
  pausedMs: Math.max(sum.pausedMs, pausedMs),
  rawBytes: sum.rawBytes + rawBytes,
  wireBytes: sum.wireBytes + wireBytes,
})
