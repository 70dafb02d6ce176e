import { type ImageReader, unlessLate, withDiskImages, withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { parseAddress } from '../links/peer-directory.js'
import { startMachine } from '../machines/operations/off-operations.js'
import { loadProgram } from '../programs/operations/program-file.js'
import type { StartedWorkload } from '../scheduling/run-options.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import { ADMINISTER, DEPLOY, type OperationContext, type Operations, operation, VIEW } from './entry/operation.js'
import { Amount, Base64, Count, Described, EnvValues, Flag, Placement, StartedStatus, Status, Text } from './entry/schemas.js'
import { throttle } from './entry/throttle.js'
import { Digest, gatherUpload } from './entry/uploads.js'
import { certificateEndOf, HEALTH_FIELDS, hasUserKey, healthOf } from './health.js'
import { MOVE_JOB, move } from './jobs/move.js'

/** How far the forecast of each link looks ahead. */
const FORECAST_MS = 10_000
/** How long libvirt is kept waiting for the class of a new link, which decides whether baselines are kept. */
const CLASSIFY_TIMEOUT_MS = 1_000

/** The status must come also while a disk hangs. It then has the disks of machines as they were last read. */
const READ_DISKS_MS = 2_000
const MAX_FURTHER_DISKS = 15
const Durable = v.object({
  replicas: v.optional(Count),
  takeOverMs: v.optional(Amount),
  whenFewer: v.optional(v.picklist(['wait', 'go on'])),
})
/** No message may repeat cloud-init's data. */
const SEED = 'it must have the texts "userData" and "networkConfig", or one of them'
const MachineOptions = v.object({
  memory: v.optional(Text),
  cpus: v.optional(Count),
  cpu: v.optional(Text),
  disk: v.optional(Text),
  disks: v.optional(v.array(Text)),
  ports: v.optional(v.array(Text)),
  allow: v.optional(v.array(Text)),
  bridge: v.optional(v.string()),
  firmware: v.optional(v.picklist(['bios', 'uefi'])),
  cloudInit: v.optional(v.strictObject({ userData: v.optional(v.string(SEED)), networkConfig: v.optional(v.string(SEED)) }, SEED)),
})
const Run = v.object({
  program: v.optional(Text),
  module: v.optional(Base64),
  upload: v.optional(Digest),
  seed: v.optional(Count),
  shards: v.optional(Count),
  env: v.optional(EnvValues),
  ...Placement.entries,
})

/** The operations on a node and its workloads. */
export const WORKLOAD_OPERATIONS: Operations = {
  status: operation({
    summary:
      'Describes the node, its workloads, its links, its flags, and what is wrong with it or its group. With `brief`, it lists no links, and only the workloads that it owns.',
    ...VIEW,
    args: v.object({ brief: Flag }),
    result: v.object({
      id: Text,
      pid: Count,
      address: Described('Address'),
      workloads: v.array(Status),
      off: v.array(Described('OffWorkloadStatus')),
      doors: v.optional(v.array(Described('DoorStatus'))),
      links: v.array(Described('LinkStatus')),
      flags: Described('FlagsStatus'),
      disks: v.optional(v.array(Described('DiskStatus'))),
      certificateEndsMs: v.optional(Count),
      hasUserKey: v.optional(v.boolean()),
      ...HEALTH_FIELDS,
    }),
    async handle({ brief }, context) {
      const { node, runtime } = context
      const owned = (): ReturnType<typeof node.workloads> =>
        runtime.ownership.allKnown(node.id).flatMap(({ ended, workload }) => (ended === undefined ? node.workloads(workload) : []))
      await unlessLate(context.context.clock, READ_DISKS_MS, context.fleet.disks.local.readAll())
      const { group, down, problems } = await healthOf(context, 'node')
      return {
        id: node.id,
        pid: process.pid,
        doors: node.publishedPorts(),
        address: node.address,
        workloads: brief ? owned() : node.workloads(),
        off: node.fleet.off().filter((one) => one.node === node.id),
        links: (brief ? [] : node.links()).map((link) => ({ ...link, forecast: node.forecast(link.peer, { horizonMs: FORECAST_MS }) })),
        flags: node.flags(),
        disks: context.context.diskWatch.statuses(),
        ...withoutUndefined({ certificateEndsMs: certificateEndOf(context.context.options) }),
        hasUserKey: hasUserKey(context.context.options),
        group,
        down,
        problems,
      }
    },
  }),

  run: operation({
    summary:
      'Starts `program`, which is bundled or a file of this node, or `module`, or the module of `image.upload` whose digest is `upload`.',
    ...DEPLOY,
    args: Run,
    newArguments: ['env', 'upload'],
    result: StartedStatus,
    handle: (args, context) => run(args, context),
  }),

  'run-durable': operation({
    summary: 'Starts a durable workload, unless it exists.',
    ...DEPLOY,
    newArguments: ['env', 'upload'],
    args: v.object({ ...Run.entries, ...Durable.entries }),
    result: StartedStatus,
    handle: ({ replicas, takeOverMs, whenFewer, ...args }, context) =>
      run(args, context, withoutUndefined({ replicas, takeOverMs, whenFewer })),
  }),

  'run-machine': operation({
    summary:
      'Starts a virtual machine from the disk image that was uploaded under `digest`, from a definition that its node has, or where its newest disks are. `digests` names the uploads that further disks begin as. `useDisks` gives those up. One that is on keeps the options for its next start.',
    ...DEPLOY,
    tenants: 'confined',
    audited: [
      'machine',
      'id',
      'on',
      'domain',
      'digest',
      'digests',
      ...Object.keys(MachineOptions.entries).filter((name) => name !== 'cloudInit'),
    ],
    newArguments: ['durable', 'useDisks', 'digest', 'digests', ...Object.keys(MachineOptions.entries)],
    args: v.object({
      machine: Text,
      ...Placement.entries,
      useDisks: v.optional(v.picklist(['blank', 'force'])),
      durable: v.optional(v.union([v.boolean(), Durable])),
      digest: v.optional(Digest),
      digests: v.optional(v.pipe(v.array(v.object({ disk: Text, digest: Digest })), v.maxLength(MAX_FURTHER_DISKS))),
      ...MachineOptions.entries,
    }),
    result: StartedStatus,
    async handle(
      { machine, durable, digest, digests = [], memory, cpus, cpu, disk, disks, ports, allow, bridge, firmware, cloudInit, ...options },
      context,
    ) {
      const changes = withoutUndefined({ memory, cpus, cpu, disk, disks, ports, allow, bridge, firmware, cloudInit })
      // They choose the ports of the host and the size of the machine.
      if (
        context.role !== undefined &&
        context.tenant !== undefined &&
        (digest !== undefined || digests.length > 0 || Object.keys(changes).length > 0)
      )
        throw new DwcpError('ERR_CORE_DENIED', 'a tenant can only start its declared machines, as they are declared')
      const start = {
        machine,
        ...withoutUndefined({ ...options, durable: typeof durable === 'object' ? withoutUndefined(durable) : durable }),
      }
      if (new Set(digests.map((one) => one.disk)).size < digests.length) throw new RangeError('a disk can begin from only one image')
      const read: ImageReader = async (one, use) => (await gatherUpload({ digest: one }, context)).read(one, use)
      const named = { diskImage: digest, diskImages: Object.fromEntries(digests.map((one) => [one.disk, one.digest])) }
      return withDiskImages(named, read, (images) => startMachine(start, context, { ...changes, ...images }))
    },
  }),

  migrate: operation({
    summary:
      'Moves a workload of this node to a name, an address or `auto`. With `prepare` it only gives that node a standby of a machine, and has the result of `fleet-migrate`. Events tell the progress.',
    ...ADMINISTER,
    args: v.object({
      workload: Text,
      to: Text,
      downtimeMs: v.optional(Amount),
      maxRounds: v.optional(Count),
      exceedDowntime: Flag,
      prepare: Flag,
    }),
    newArguments: ['prepare'],
    expects: 'here',
    job: MOVE_JOB,
    result: Described('NodeMigrationReport'),
    events: Described('MigrationProgress'),
    handle: (order, context) => move(order, context, 'addresses'),
  }),

  'carry-libvirt': operation({
    summary:
      'Carries one migration of a libvirt domain to a node. The first event has the `sockets` for virsh; the others tell the progress.',
    right: 'administer',
    args: v.object({ domain: Text, to: Text }),
    result: Described('LibvirtReport'),
    events: v.union([v.object({ sockets: Described('LibvirtSockets') }), Described('LibvirtProgress')]),
    async handle({ domain, to }, { context: { network }, emit, fleet, node, runtime: { relay }, send, signal }) {
      if (relay === undefined)
        throw new DwcpError('ERR_CORE_UNSUPPORTED', `${node.id} carries no domains of libvirt: start both nodes with --libvirt-sockets`)
      const peer = await fleet.mover.peerAt(to, signal)
      if (peer === node.id) throw new RangeError(`${domain} is on ${peer} already`)
      network.links.use(peer)
      await network.links.classified(peer, CLASSIFY_TIMEOUT_MS)
      const onReady = (sockets: object): void => void send({ sockets }).catch(() => undefined)
      return relay.carry(domain, peer, { signal, onReady, onProgress: throttle(emit, () => 'copying') })
    },
  }),

  prefetch: operation({
    summary: 'Gives a node a baseline of a workload of this node. Events tell the progress.',
    ...ADMINISTER,
    args: v.object({ workload: Text, to: Text }),
    expects: 'here',
    result: Described('PrefetchReport'),
    events: Described('MigrationProgress'),
    handle: async ({ workload, to }, { emit, node, signal }) =>
      node.prefetch(workload, to.includes(':') ? parseAddress(to) : to, { signal, onProgress: throttle(emit, ({ phase }) => phase) }),
  }),
}

async function run(
  { program, module: sent, upload, id, ...options }: v.InferOutput<typeof Run>,
  context: OperationContext,
  durable?: DurableOptions,
): Promise<StartedWorkload> {
  const { module, name } = await loadProgram({ program, module: sent, upload }, context)
  return context.node.run(module, withoutUndefined({ id: id ?? name, ...options, durable, onBehalfOf: context.principal }))
}
