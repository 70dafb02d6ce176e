// Machines that are made from a disk image and have no file. Their driver gets the options as the field `inline`.
import { types } from 'node:util'
import { checkObject, isRecord, withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, type Principal, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetView } from '../../fleet/fleet-view.js'
import type { Rulebook } from '../../rulebook.js'
import type { RunOptions, StartedWorkload } from '../../scheduling/run-options.js'
import { digestOf, imageOf, withDigest } from '../image.js'
import { MACHINE_KIND } from '../kind-names.js'
import type { MachineSpec, Runnable } from '../run-spec.js'

type Options = RunOptions & { readonly onBehalfOf?: Principal }

interface InlineParts {
  readonly self: NodeId
  readonly rules: Pick<Rulebook, 'declaredOf'>
  readonly view: FleetView
  readonly run: (what: Runnable, options: Options) => Promise<StartedWorkload>
  readonly call: (
    operation: string,
    args: Readonly<Record<string, unknown>>,
    caller: { principal: Principal | undefined; signal: AbortSignal | undefined },
  ) => Promise<unknown>
}

const Changed = v.object({ pending: v.exactOptional(v.string()) })

export const isMachineSpec = (what: Runnable): what is MachineSpec => isRecord(what) && 'machine' in what && !('kind' in what)

/** Starts a machine with the options that its caller or its spec gives. If it is on, it keeps the caller's for its next start. */
export async function runMachine(parts: InlineParts, spec: MachineSpec, options: Options): Promise<StartedWorkload> {
  const { allow, cloudInit, cpu, cpus, disk, diskImage, disks, firmware, memory, ports, ...plain } = spec
  const given = withoutUndefined({ allow, cloudInit, cpu, cpus, disk, disks, firmware, memory, ports })
  const { id = spec.machine, onBehalfOf: principal, signal } = options
  const declared = parts.rules.declaredOf(id)
  const isChange = Object.keys(given).length > 0
  if (declared !== undefined && (isChange || (diskImage !== undefined && declared.inline === undefined))) throw declaredError(id)
  if (!isChange && diskImage === undefined && declared?.inline === undefined) return parts.run(plain, options)
  const bytes = types.isUint8Array(diskImage) ? imageOf(diskImage) : diskImage
  if (bytes !== undefined) checkObject('diskImage', bytes, 'stream')
  const digest = bytes && (await digestOf(bytes, signal ?? new AbortController().signal))
  const inline = { ...(declared?.inline ?? given), ...withoutUndefined({ digest }) }
  const running = parts.view.workloads().find((one) => one.id === id && one.condition?.name !== 'off')
  const isOn = running !== undefined && (running.node === parts.self || parts.view.isAlive(running.node))
  if (!isOn || declared !== undefined || spec.useDisks !== undefined) {
    const image = bytes && digest && { image: withDigest(bytes, digest) }
    return parts.run({ kind: MACHINE_KIND, id, ...plain, inline, ...image }, options)
  }
  const { pending } = v.parse(Changed, await parts.call('change-machine', { workload: id, inline }, { principal, signal }))
  const { epoch, node: owner, status = 'running' } = running
  return { id, kind: MACHINE_KIND, status, state: 'running', epoch, owner, isNew: false, ...withoutUndefined({ pending }) }
}

const declaredError = (workload: WorkloadId): DwcpError =>
  new DwcpError('ERR_CORE_OPERATION', `a spec defines ${workload}: change that and apply it`, { details: { workload } })
