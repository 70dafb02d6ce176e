// Machines that are made from a disk image and have no file. Their driver gets the options as the field `inline`.
import { types } from 'node:util'
import { checkObject, isRecord, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type Principal, type WorkloadId, type WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import type { PublishedWorkload } from '../fleet/fleet-types.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { whyNoBridge } from '../fleet/node-filter.js'
import { noRoom } from '../fleet/room.js'
import { digestOf, imageOf, joinImages, withDigest } from '../kinds/image.js'
import { MACHINE_KIND } from '../kinds/kind-names.js'
import type { MachineSpec, Runnable } from '../kinds/run-spec.js'
import type { Rulebook } from '../rulebook.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import { nameTaken } from '../workloads/free-name.js'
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
  return withCloudInitWarning(await startOrChange(parts, spec, options), spec)
}

async function startOrChange(parts: InlineParts, spec: MachineSpec, options: Options): Promise<StartedWorkload> {
  const { allow, bridge, cloudInit, cpu, cpus, disk, diskImage, diskImages = {}, disks, firmware, memory, ports, ...plain } = spec
  const given = withoutUndefined({ allow, bridge, cloudInit, cpu, cpus, disk, disks, firmware, memory, ports })
  const { id = spec.machine, onBehalfOf: principal, signal } = options
  const declared = parts.rules.declaredOf(id)
  const isChange = Object.keys(given).length > 0
  checkObject('diskImages', diskImages)
  const hasImage = diskImage !== undefined || Object.keys(diskImages).length > 0
  if (declared !== undefined && (isChange || (hasImage && declared.inline === undefined))) throw declaredError(id)
  const findRunning = (): PublishedWorkload | undefined =>
    parts.view
      .workloads()
      .find(
        ({ condition, id: name, node }) => name === id && condition?.name !== 'off' && (node === parts.self || parts.view.isAlive(node)),
      )
  const run = (what: Runnable): Promise<StartedWorkload> =>
    parts.run(what, options).catch((error: unknown) => Promise.reject(withAdvice(error, findRunning())))
  if (!isChange && !hasImage && declared?.inline === undefined) return run(plain)
  const { image, ...named } = await readImages(diskImage, diskImages, signal ?? new AbortController().signal)
  const inline = { ...(declared?.inline ?? given), ...named }
  const running = findRunning()
  const change = async (wanted: object): Promise<v.InferOutput<typeof Changed>> =>
    v.parse(Changed, await parts.call('change-machine', { workload: id, inline: wanted }, { principal, signal }))
  if (running === undefined || declared !== undefined || spec.useDisks !== undefined) {
    const started = await run({ kind: MACHINE_KIND, id, ...plain, inline, ...withoutUndefined({ image }) })
    if ((disk ?? disks) === undefined || started.isNew === false) return started
    // Only its node knows its disks, and naming them again changes nothing. Best effort: the machine runs.
    const { ignored } = (await change(withoutUndefined({ disk, disks, images: named.images })).catch(() => undefined)) ?? {}
    return { ...started, ...withoutUndefined({ ignored }) }
  }
  if (running.kind !== MACHINE_KIND) throw nameTaken(id, `it is a program on ${running.node}; end it there`)
  if (named.images !== undefined && running.node !== parts.self && !parts.view.supports(running.node, 'disk-images'))
    throw new DwcpError('ERR_CORE_OLDER_NODE', `${id} is on ${running.node}, whose older version has an image only for its first disk`)
  await parts.requireKept({ id, owner: running.node }, options)
  // An owner of 3.4.0 would ignore the bridge.
  const why = whyNoBridge(parts.view.member(running.node), bridge || undefined)
  if (why !== undefined) throw noRoom(id, { [running.node]: why })
  return asFound(running, await change(inline))
}

/** Joins the images of a start, and names them for its driver. */
async function readImages(
  first: MachineSpec['diskImage'],
  further: NonNullable<MachineSpec['diskImages']>,
  signal: AbortSignal,
): Promise<{ readonly image?: WorkloadImage; readonly digest?: string; readonly images?: readonly object[] }> {
  const parts: WorkloadImage[] = []
  const add = async (what: string, given: Uint8Array | WorkloadImage): Promise<{ digest: string; lengthBytes: number }> => {
    const image = types.isUint8Array(given) ? imageOf(given) : given
    checkObject(what, image, 'stream')
    const digest = await digestOf(image, signal)
    parts.push(withDigest(image, digest))
    return { digest, lengthBytes: image.lengthBytes }
  }
  const digest = first === undefined ? undefined : (await add('diskImage', first)).digest
  const images = []
  for (const [disk, given] of Object.entries(further)) images.push({ disk, ...(await add(`diskImages.${disk}`, given)) })
  return withoutUndefined(images.length === 0 ? { digest, image: parts[0] } : { digest, images, image: joinImages(parts) })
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
