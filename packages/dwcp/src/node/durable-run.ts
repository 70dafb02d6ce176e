import { sleep, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, type Grant, isDwcpError, type NodeId, type WorkloadId, type WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import { defaultReplicas, settingsFor, withStoredNames } from '../durable/settings.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import { DURABLE_OPTIONS, ProgramSchema } from '../fleet/fleet-messages.js'
import type { FleetStatuses } from '../fleet/fleet-statuses.js'
import type { Launch } from '../fleet/launches.js'
import type { WorkloadNames } from '../fleet/workload-names.js'
import { bytesOf, digestOf } from '../kinds/image.js'
import { RETRY_MS } from '../limits.js'
import { sourceOfProgram } from '../programs/driver.js'
import type { StartedWorkload } from '../scheduling/run-options.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import { nameTaken } from '../workloads/free-name.js'
import { deriveStatus, type WorkloadStatus } from '../workloads/workload-status.js'
import type { NodeContext, Runtime } from './runtime.js'

export interface DurableRunParts
  extends Pick<NodeContext, 'clock' | 'closing' | 'group' | 'network' | 'options'>,
    Pick<Runtime, 'crashRecovery' | 'durable' | 'migrator' | 'ownership' | 'table'> {
  readonly calls: FleetCalls
  readonly names: WorkloadNames
  readonly statuses: FleetStatuses
}

interface DurableRun {
  readonly launch: Launch
  readonly options: DurableOptions
  readonly asksFleet: boolean
  readonly signal: AbortSignal | undefined
  readonly start: (launch: Launch) => Promise<StartedWorkload>
}

/** How often a name is looked up again that is taken, while its workload is starting or moving and no node can show it. */
const MAX_LOOKUPS = 20
const POLL_MS = 10

/** Starts a durable workload, unless it exists. Start scripts of several nodes may do that at the same time. */
export async function runDurable(parts: DurableRunParts, given: DurableRun): Promise<StartedWorkload> {
  const { clock, crashRecovery, group } = parts
  const run = { ...given, options: withStoredNames(given.options) }
  const { launch, signal } = run
  checkOptions(parts, run)
  await unlessAborted(signal, Promise.resolve(group?.recovered ?? crashRecovery?.nameSettled(launch.workload)))
  const { replicas = defaultReplicas(group?.group) } = run.options
  const needs = { ...launch.needs, ...(replicas === 0 && run.options.replicas === undefined && { hasDefaultReplicas: true }) }
  // Repeats until it is found or started, at most MAX_LOOKUPS times.
  for (let lookup = 1; ; lookup++) {
    const found = await unlessAborted(signal, findExisting(parts, run))
    if (found !== undefined) return { ...found, isNew: false }
    try {
      return { ...(await run.start({ ...launch, needs, durable: { ...run.options, replicas } })), isNew: true }
    } catch (error) {
      if (!isDwcpError(error, 'ERR_OWNERSHIP_EPOCH') || lookup === MAX_LOOKUPS) throw error
    }
    await sleep(clock, RETRY_MS, signal)
  }
}

function checkOptions({ group, options: { id } }: DurableRunParts, { options, launch }: DurableRun): void {
  const unknown = Object.keys(options).find((name) => !DURABLE_OPTIONS.includes(name))
  if (unknown !== undefined) throw new RangeError(`durable has no "${unknown}": choose from failoverAfterMs, ${DURABLE_OPTIONS.join(', ')}`)
  if (settingsFor(options, launch.needs).replicas > 0 && group === undefined)
    throw new DwcpError('ERR_CORE_NO_GROUP', `replicas need a group, and node ${id} is a member of none: start it with "group"`)
}

async function findExisting(parts: DurableRunParts, run: DurableRun): Promise<WorkloadStatus | undefined> {
  const { clock, closing, durable, group, options, table } = parts
  const { workload } = run.launch
  await group?.ownership.current(workload)
  await durable.current?.busy(workload)
  const isRecovering = (): boolean => table.isDurable(workload) && table.status(workload).durable?.condition === 'recovering'
  // In a group, the replicator loads the workload. `open` ends the wait when the node closes.
  while (group !== undefined && (await durable.open()) && isRecovering()) await sleep(clock, POLL_MS, run.signal)
  if (table.isDurable(workload)) {
    await requireProgram(run.launch, options.id, durable.current?.program(workload), closing)
    return table.status(workload)
  }
  await table.endIfFinished(workload)
  if (table.find(workload)) throw notDurable(workload, options.id)
  const there = await locate(parts, run)
  return there && there.owner !== options.id ? askOwner(parts, run, there) : undefined
}

type Place = Pick<Grant, 'owner' | 'epoch' | 'keepers'>

async function locate(
  { group, migrator, names, options, ownership }: DurableRunParts,
  { asksFleet, launch }: DurableRun,
): Promise<Place | undefined> {
  const known = ownership.known(launch.workload)
  const live = known?.ended === undefined ? known : undefined
  if (group !== undefined) {
    if (live && live.keepers === undefined) throw notDurable(live.workload, live.owner)
    return live
  }
  const holder = asksFleet ? await names.find(launch.workload) : undefined
  if (holder !== undefined) return { owner: holder.node, epoch: holder.epoch }
  const now = live && (await migrator.whereabouts(live).catch(() => live))
  if (now === undefined || now.ended !== undefined || now.owner === options.id) return undefined
  if (live?.keepers === undefined) throw notDurable(launch.workload, now.owner)
  return now
}

async function askOwner(
  { calls, closing, durable, network, statuses }: DurableRunParts,
  { launch, signal }: DurableRun,
  { epoch, keepers, owner }: Place,
): Promise<WorkloadStatus | undefined> {
  const { workload } = launch
  const [known] = statuses.known(workload)
  const place = {
    id: workload,
    status: known?.status ?? deriveStatus({ state: 'moved' }),
    owner,
    ...withoutUndefined({ uid: known?.uid, address: network.peers.lookup(owner)[0] }),
  }
  try {
    const answer = await calls.call(owner, { kind: 'program', workload }, signal)
    if (!v.is(ProgramSchema, answer)) return undefined
    if (!answer.isDurable) throw notDurable(workload, owner)
    await requireProgram(launch, owner, answer.program, closing)
    return { ...place, state: 'moved', epoch: answer.epoch }
  } catch (error) {
    if (!isDwcpError(error, 'ERR_CORE_NO_ANSWER')) throw error
    // A start script must work while the owner is down, and must not start a second workload.
    if (keepers?.includes(network.transport.self)) await requireProgram(launch, owner, durable.current?.program(workload), closing)
    return { ...place, state: 'moved', epoch, reason: `${owner} does not answer` }
  }
}

async function requireProgram({ image, workload }: Launch, owner: NodeId, program: string | undefined, signal: AbortSignal): Promise<void> {
  if (program === undefined || (image && (await isProgram(image, program, signal)))) return
  throw new DwcpError('ERR_CORE_OTHER_PROGRAM', `${workload} is on ${owner} with another program: upgrade it, or end it first`, {
    details: { workload, owner },
  })
}

/** A class stays the same program when another version of DWCP builds it. @param program - As `programDigest` gives it. */
async function isProgram(image: WorkloadImage, program: string, signal: AbortSignal): Promise<boolean> {
  const [, source] = program.split(';source=')
  if (source !== undefined) return sourceOfProgram(await bytesOf(image)) === source
  return program.split(';')[0] === `sha-256:${await digestOf(image, signal)}`
}

function notDurable(workload: WorkloadId, owner: NodeId): DwcpError {
  return nameTaken(workload, `it is on ${owner} and is not durable; end it there`)
}
