import { fromBase64, receiveDisks, sendDiskImages, toBase64, withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { ArgsOf, Call, Cancellable, OperationName, ResultOf } from './call.js'
import { checkOptions, refusal, unproven } from './errors.js'
import { type FleetState, readRecords, readState } from './fleet-state.js'
import { waitForStatus } from './follow-fleet.js'
import type { Created, FleetNode, Machine, MachineOptions, Program, ProgramOptions, Snapshot, Workload } from './handle-types.js'
import { WITH_EVENTS } from './operations.js'
import { pause } from './pause.js'
import { imageOf, upload } from './upload.js'

/** Calls an operation with what a handle gives and with its caller's options. The node refuses those that it does not know. */
export async function order<Name extends OperationName>(
  call: Call,
  name: Name,
  given: Partial<ArgsOf<Name>>,
  options: Cancellable & { readonly onProgress?: unknown } = {},
): Promise<ResultOf<Name>> {
  if (typeof options !== 'object' || options === null) throw refusal(`the options of "${name}" must be an object`)
  const { signal, onProgress, ...args } = options
  if (onProgress !== undefined && !WITH_EVENTS.includes(name)) throw refusal(`"${name}" tells no progress`)
  const taken = Object.keys(args).find((key) => key in given)
  if (taken !== undefined) throw refusal(`"${taken}" is no option here, since the handle gives it`)
  return Reflect.apply(call, undefined, [name, { ...args, ...given }, { signal, onEvent: onProgress }])
}

/** How often `info` asks while no answer is confirmed. */
const INFO_TRIES = 3
const INFO_PAUSE_MS = 250

export function workloadNamed(call: Call, workload: string): Workload {
  const info: Workload['info'] = async (options) => {
    // Bounded by INFO_TRIES.
    for (let tries = 1; ; tries++) {
      const { unsureWorkloads, workloads } = await readRecords(call, { workloads: [workload] }, options)
      const found = workloads.find(({ id }) => id === workload)
      if (found !== undefined) return found
      if (!unsureWorkloads.includes(workload)) break
      if (tries === INFO_TRIES) throw unproven(`neither its node nor a majority of the group has confirmed what has become of ${workload}`)
      await pause(INFO_PAUSE_MS, options?.signal)
    }
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `the fleet has no workload ${workload}`, { details: { workload, reason: 'missing' } })
  }
  return {
    name: workload,
    info,
    status: async (options) => (await info(options)).status,
    waitFor: (status, options) => waitForStatus(call, workload, status, options),
    migrate: (to, options) => order(call, 'fleet-migrate', { workload, to }, options),
    stop: (options) => order(call, 'stop', { workload }, options),
    start: (options) => order(call, 'start', { workload }, options),
    end: (options) => order(call, 'end', { workload }, options),
  }
}

export function programNamed(call: Call, workload: string): Program {
  return {
    ...workloadNamed(call, workload),
    upgrade: async (module, options) => order(call, 'upgrade', { workload, module: toBase64(module) }, options),
    revert: (options) => order(call, 'revert', { workload }, options),
    revive: (options) => order(call, 'revive', { workload }, options),
  }
}

export async function createProgram(call: Call, { name, module, durable = false, ...options }: ProgramOptions): Promise<Program & Created> {
  if (typeof name !== 'string') throw refusal('a program needs a "name"')
  if (typeof durable !== 'boolean') checkOptions('durable', durable, ['replicas', 'takeOverMs', 'whenFewer'])
  const given = { ...(durable !== true && durable), id: name, module: module && toBase64(module) }
  return { ...programNamed(call, name), ...created(await order(call, durable ? 'run-durable' : 'run', given, options)) }
}

export function machineNamed(call: Call, workload: string): Machine {
  const snapshotNamed = (name: string): Snapshot => ({
    name,
    restore: (options) => order(call, 'snapshot.restore', { workload, name }, options),
    clone: async (as, options) => ({
      ...(await order(call, 'snapshot.clone', { workload, name, as }, options)),
      ...machineNamed(call, as),
    }),
    delete: (options) => order(call, 'snapshot.delete', { workload, name }, options),
  })
  return {
    ...workloadNamed(call, workload),
    pause: (options) => order(call, 'pause', { workload }, options),
    resume: (options) => order(call, 'resume', { workload }, options),
    reboot: (options) => order(call, 'reboot', { workload }, options),
    growDisk: (sizeBytes, options) => order(call, 'grow-disk', { workload, sizeBytes }, options),
    deleteDisks: (options) => order(call, 'delete-disks', { workload }, options),
    exportDisks: (folder, { onProgress, ...options } = {}) =>
      receiveDisks(folder, (onEvent) => order(call, 'export-disks', { workload }, { ...options, onProgress: onEvent }), onProgress),
    async readConsole(options) {
      const output = await order(call, 'console.read', { workload }, options)
      return { ...output, data: fromBase64(output.data) }
    },
    typeOnConsole: async (data, options) =>
      order(call, 'console.type', { workload, data: toBase64(typeof data === 'string' ? new TextEncoder().encode(data) : data) }, options),
    snapshots: {
      async take(name, options) {
        const taken = await order(call, 'snapshot.take', { workload, name }, options)
        return { ...taken, ...snapshotNamed(taken.name) }
      },
      list: (options) => order(call, 'snapshot.list', { workload }, options),
      get: snapshotNamed,
    },
  }
}

export async function createMachine(call: Call, { name, diskImage, diskImages, ...options }: MachineOptions): Promise<Machine & Created> {
  const { signal } = options
  const images = await sendDiskImages(
    {
      diskImage: diskImage === undefined ? undefined : imageOf(diskImage),
      diskImages: Object.fromEntries(Object.entries(diskImages ?? {}).map(([disk, source]) => [disk, imageOf(source)])),
    },
    (image) => upload(call, image, { isDisk: true, signal }),
    (piece) => call('image.upload', piece, { signal }),
  )
  const started = await order(call, 'run-machine', { machine: name, ...images }, options)
  return { ...machineNamed(call, started.id), ...created(started) }
}

function warn(message: string): void {
  if (globalThis.process?.emitWarning !== undefined) return process.emitWarning(message, 'DwcpWarning')
  // A page has no other place for it.
  // oxlint-disable-next-line no-console
  console.warn(message)
}

function created({ ignored, isNew = true, pending, uid }: ResultOf<'run'>): Created {
  if (ignored !== undefined) warn(ignored)
  return { isNew, ...withoutUndefined({ uid, ignored, pending }) }
}

export function nodeNamed(call: Call, node: string): FleetNode {
  // Without a name, the operations would drain the node that is called.
  if (typeof node !== 'string') throw refusal('a node needs a name')
  const memberIn = ({ nodes }: FleetState): FleetState['nodes'][number] => {
    const found = nodes.find(({ id }) => id === node)
    if (found !== undefined) return found
    throw new DwcpError('ERR_CORE_UNKNOWN_NODE', `the fleet has no node named ${node}`, { details: { node, reason: 'unknown-node' } })
  }
  return {
    name: node,
    info: async (options) => memberIn(await readRecords(call, { nodes: [node] }, options)),
    async workloads(options) {
      const state = await readState(call, options)
      const { id } = memberIn(state)
      return state.workloads.filter((one) => one.node === id)
    },
    drain: (options) => order(call, 'drain', { node }, options),
    undrain: (options) => order(call, 'undrain', { node }, options),
  }
}
