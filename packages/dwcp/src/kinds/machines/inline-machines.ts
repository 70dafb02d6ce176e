// Machines that are made from a disk image and have no file. Their driver gets the options as the field `inline`.
import { types } from 'node:util'
import { checkObject, isRecord, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type Principal, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { PublishedWorkload } from '../../fleet/fleet-types.js'
import type { FleetView } from '../../fleet/fleet-view.js'
import { whyNoBridge } from '../../fleet/node-filter.js'
import { noRoom } from '../../fleet/room.js'
import type { Rulebook } from '../../rulebook.js'
import type { RunOptions, StartedWorkload } from '../../scheduling/run-options.js'
import { nameTaken } from '../../workloads/free-name.js'
import { digestOf, imageOf, withDigest } from '../image.js'
import { MACHINE_KIND } from '../kind-names.js'
import type { MachineSpec, Runnable } from '../run-spec.js'
import { withCloudInitWarning } from './cloud-init-warning.js'

type Options = RunOptions & { readonly onBehalfOf?: Principal }

export interface InlineParts {
  readonly self: NodeId
  readonly rules: Pick<Rulebook, 'declaredOf'>
  readonly view: FleetView
  readonly run: (what: Runnable, options: Options) => Promise<StartedWorkload>
  /** Refuses the options of a start that a workload which runs does not have. */
  readonly requireKept: (found: { id: WorkloadId; owner: NodeId }, options: Options) => Promise<void>
  readonly call: (
    operation: string,
    args: Readonly<Record<string, unknown>>,
    caller: { principal: Principal | undefined; signal: AbortSignal | undefined },
  ) => Promise<unknown>
}

const Changed = v.object({ pending: v.exactOptional(v.string()), ignored: v.exactOptional(v.string()) })

export const isMachineSpec = (what: Runnable): what is MachineSpec => isRecord(what) && 'machine' in what && !('kind' in what)

/** Starts a machine with the options that its caller or its spec gives. If it is on, it keeps the caller's for its next start. */
export async function runMachine(parts: InlineParts, spec: MachineSpec, options: Options): Promise<StartedWorkload> {
  return withCloudInitWarning(await startOrChange(parts, spec, options), spec, parts.view)
}

async function startOrChange(parts: InlineParts, spec: MachineSpec, options: Options): Promise<StartedWorkload> {
  const { allow, bridge, cloudInit, cpu, cpus, disk, diskImage, disks, firmware, memory, ports, ...plain } = spec
  const given = withoutUndefined({ allow, bridge, cloudInit, cpu, cpus, disk, disks, firmware, memory, ports })
  const { id = spec.machine, onBehalfOf: principal, signal } = options
  const declared = parts.rules.declaredOf(id)
  const isChange = Object.keys(given).length > 0
  if (declared !== undefined && (isChange || (diskImage !== undefined && declared.inline === undefined))) throw declaredError(id)
  const findRunning = (): PublishedWorkload | undefined =>
    parts.view
      .workloads()
      .find(
        ({ condition, id: name, node }) => name === id && condition?.name !== 'off' && (node === parts.self || parts.view.isAlive(node)),
      )
  const run = (what: Runnable): Promise<StartedWorkload> =>
    parts.run(what, options).catch((error: unknown) => Promise.reject(withAdvice(error, findRunning())))
  if (!isChange && diskImage === undefined && declared?.inline === undefined) return run(plain)
  const bytes = types.isUint8Array(diskImage) ? imageOf(diskImage) : diskImage
  if (bytes !== undefined) checkObject('diskImage', bytes, 'stream')
  const digest = bytes && (await digestOf(bytes, signal ?? new AbortController().signal))
  const inline = { ...(declared?.inline ?? given), ...withoutUndefined({ digest }) }
  const running = findRunning()
  const change = async (wanted: object): Promise<v.InferOutput<typeof Changed>> =>
    v.parse(Changed, await parts.call('change-machine', { workload: id, inline: wanted }, { principal, signal }))
  if (running === undefined || declared !== undefined || spec.useDisks !== undefined) {
    const image = bytes && digest && { image: withDigest(bytes, digest) }
    const started = await run({ kind: MACHINE_KIND, id, ...plain, inline, ...image })
    if ((disk ?? disks) === undefined || started.isNew === false) return started
    // Only its node knows its disks, and naming them again changes nothing. Best effort: the machine runs.
    const { ignored } = (await change(withoutUndefined({ disk, disks })).catch(() => undefined)) ?? {}
    return { ...started, ...withoutUndefined({ ignored }) }
  }
  if (running.kind !== MACHINE_KIND) throw nameTaken(id, `it is a program on ${running.node}; end it there`)
  await parts.requireKept({ id, owner: running.node }, options)
  // An owner of 3.4.0 would ignore the bridge.
  const why = whyNoBridge(parts.view.member(running.node), bridge || undefined)
  if (why !== undefined) throw noRoom(id, { [running.node]: why })
  return asFound(running, await change(inline))
}

/** The result of a start that has found its machine on. */
function asFound(running: PublishedWorkload, changed: v.InferOutput<typeof Changed>): StartedWorkload {
  const { bridge, epoch, id, node: owner, status = 'running', uid } = running
  return {
    id,
    ...withoutUndefined({ uid, bridge }),
    kind: MACHINE_KIND,
    status,
    state: 'running',
    epoch,
    owner,
    isNew: false,
    ...changed,
  }
}

/** The advice for any workload is to end it, which pulls the plug of a machine. */
function withAdvice(error: unknown, running: PublishedWorkload | undefined): unknown {
  if (running?.kind !== MACHINE_KIND || !isDwcpError(error, 'ERR_OWNERSHIP_EPOCH') || error.details['reason'] === 'other-uid') return error
  return nameTaken(
    running.id,
    `it is on ${running.node}${running.durable ? ' and is durable' : ' and is not durable'}; stop it first`,
    error,
  )
}

const declaredError = (workload: WorkloadId): DwcpError =>
  new DwcpError('ERR_CORE_OPERATION', `a spec defines ${workload}: change that and apply it`, { details: { workload } })
