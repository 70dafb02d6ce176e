// A start may find its workload running, as that of a start script does. It then changes nothing, so it must not ask for anything else.
import { isDeepStrictEqual } from 'node:util'
import { withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { DurableWorkloads } from '../durable/durable-workloads.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import { type KeptOptions, ProgramSchema } from '../fleet/fleet-messages.js'
import type { FleetView } from '../fleet/fleet-view.js'
import type { Room } from '../fleet/room.js'
import type { Rulebook } from '../rulebook.js'
import type { WorkloadTable } from '../workloads/workload-table.js'
import type { RunOptions } from './run-options.js'

interface OwnerParts {
  readonly durable: { readonly current: DurableWorkloads | undefined }
  readonly room: Room
  readonly table: WorkloadTable
}

interface Parts extends OwnerParts {
  readonly rules: Pick<Rulebook, 'declaredOf'>
  readonly self: NodeId
  readonly calls: FleetCalls
  readonly view: FleetView
}

/** The options with which a workload of this node runs. Undefined while its settings cannot be read. */
export function keptOptionsOf({ durable, room, table }: OwnerParts, workload: WorkloadId): KeptOptions | undefined {
  const needs = room.needsOf(workload)
  if (!table.isDurable(workload)) return table.has(workload) ? { needs } : undefined
  const { loaded, stores } = durable.current ?? {}
  const stored = (loaded?.get(workload)?.replica ?? stores?.get(workload))?.settings
  if (stored === undefined) return undefined
  const { note: _needs, ...settings } = stored
  return { needs, durable: { ...settings, replicas: loaded?.replicasOf(workload) ?? settings.replicas } }
}

/** @throws `ERR_CORE_OTHER_OPTIONS` if a start that has found its workload on `owner` asks for what that does not have. */
export async function requireKeptOptions(
  parts: Parts,
  { id, owner }: { id: WorkloadId; owner: NodeId },
  options: RunOptions,
): Promise<void> {
  // The control loop makes it what its spec says.
  if (parts.rules.declaredOf(id) !== undefined) return
  const { demand, domain, durable, nodeLabels, on } = options
  const { failoverAfterMs, takeOverMs = failoverAfterMs, ...others } = typeof durable === 'object' ? durable : {}
  const settings = withoutUndefined({ ...others, takeOverMs })
  const asksMore = Object.keys({ ...settings, ...withoutUndefined({ demand, domain, nodeLabels }) }).length > 0
  const kept = owner === parts.self ? keptOptionsOf(parts, id) : asksMore ? await askOwner(parts, id, owner, options.signal) : undefined
  const published = parts.view.holders(id).find(({ node }) => node === owner)
  // Only a machine is found that is not durable.
  const isDurable = kept ? kept.durable !== undefined : published?.kind === undefined || published.durable !== undefined
  // An owner that is down or has 3.4.0 tells no more than the fleet knows.
  const has: Readonly<Record<string, unknown>> = {
    durable: isDurable,
    on: isDurable || on === 'auto' ? on : owner,
    ...(kept && { ...kept.needs.demand, ...withoutUndefined({ memoryBytes: kept.needs.askedBytes }) }),
    ...(kept
      ? { domain: kept.needs.domain, nodeLabels: kept.needs.nodeLabels, ...kept.durable }
      : published?.durable && { replicas: published.durable.wanted - 1 }),
  }
  const asked = { durable: durable && true, on, domain, nodeLabels: nodeLabels && { ...nodeLabels }, ...demand, ...settings }
  const unlike = Object.entries(asked).filter(([name, value]) => value !== undefined && name in has && !isDeepStrictEqual(value, has[name]))
  if (unlike.length === 0) return
  const what = unlike.map(([name, value]) => `${SHOWN[name] ?? name} ${JSON.stringify(has[name]) ?? 'unset'}, not ${JSON.stringify(value)}`)
  const remedy = published?.kind === undefined ? 'declare it in a spec, or end it first' : 'stop it first'
  throw otherOptions(id, `with ${what.join('; and ')}`, unlike.every(([name]) => name === 'on') ? 'migrate it' : remedy)
}

export function otherOptions(workload: WorkloadId, how: string, remedy: string): DwcpError {
  const message = `${workload} runs already, ${how}. A start does not change that: ask for what it has, or ${remedy}. Nothing was done`
  return new DwcpError('ERR_CORE_OTHER_OPTIONS', message, { details: { workload } })
}

const SHOWN: Readonly<Record<string, string>> = {
  takeOverMs: 'failoverAfterMs',
  cpuMilli: 'demand.cpuMilli',
  memoryBytes: 'demand.memoryBytes',
}

async function askOwner(
  parts: Parts,
  workload: WorkloadId,
  owner: NodeId,
  signal: AbortSignal | undefined,
): Promise<KeptOptions | undefined> {
  const answer = await parts.calls
    .call(owner, { kind: 'program', workload }, signal)
    .catch((error: unknown) => (isDwcpError(error, 'ERR_CORE_NO_ANSWER') ? undefined : Promise.reject(error)))
  return v.is(ProgramSchema, answer) ? answer.options : undefined
}
