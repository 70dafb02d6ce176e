import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type WorkloadId, type WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import { ImageSchema } from '../../fleet/fleet-messages.js'
import { MACHINE_KIND } from '../../kinds/kind-names.js'
import { NEWS_WAIT_MS } from '../../limits.js'
import { expectationsFor, requireAsExpected } from '../../operations/entry/expectations.js'
import { findOwner } from '../../operations/entry/forwarding.js'
import { DEPLOY, type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Count, Described, EnvValues, Flag, StateName, Status, StatusName, Text } from '../../operations/entry/schemas.js'
import { Digest, gatherUpload } from '../../operations/entry/uploads.js'
import type { WorkloadStatus } from '../../workloads/workload-status.js'
import { SHUTDOWN_MS } from '../wanted/wanted-machine.js'
import { Health, Label, requireUndeclared } from './image-operations.js'
import { requireAtRest, Timeout } from './order-operations.js'

const Upgrade = v.object({
  workload: Text,
  epoch: v.optional(Count),
  command: v.optional(v.nullable(v.array(v.string()))),
  env: v.optional(EnvValues),
  replacesEnv: Flag,
  label: Label,
  health: Health,
  timeoutMs: v.optional(Timeout),
})
const Upgraded = v.object({
  id: Text,
  status: v.optional(StatusName),
  state: StateName,
  epoch: Count,
  image: v.optional(Described('ImageStatus')),
})
/** The image travels as it does for a start, but needs no room. */
const LAUNCH = { needs: { demand: { cpuMilli: 0, memoryBytes: 0 }, nodeLabels: {}, kind: MACHINE_KIND }, fields: {} } as const

/** A new version of a container image. The node that has the upload sends it to the machine's owner. */
export const IMAGE_UPGRADE_OPERATIONS: Operations = {
  'upgrade-image': operation({
    summary:
      'Reboots the machine of an image into the version that was uploaded under `digest`, with its volumes. It answers when that has passed the gate `health`, and fails if it was rolled back. `command` stays unless it is given, and null is the image’s own. The command that runs gets `timeoutMs` to end.',
    ...DEPLOY,
    audited: ['workload', 'digest'],
    args: v.object({ ...Upgrade.entries, digest: Digest }),
    expects: 'by itself',
    result: Upgraded,
    handle: async ({ digest, ...order }, context) =>
      // The control loop names an image that its node keeps for a spec.
      context.programs[(await gatherUpload({ digest }, context)).has(digest) || order.label === undefined ? 'uploads' : 'images'].read(
        digest,
        async (image) => {
          const { fleet, node, principal, runtime, signal } = context
          const { workload } = order
          const owner = runtime.table.has(workload) ? node.id : await findOwner(workload, context)
          if (owner === node.id) return upgradeHere(order, image, context)
          const checked = context.expected && (await expectationsFor(owner, context.expected, context))
          const request = { ...checked, ...withoutUndefined({ ...order, onBehalfOf: principal }), kind: 'upgrade-image', workload } as const
          const answer = await fleet.launches.send({ ...LAUNCH, workload, image }, { to: owner, signal }, (sent) =>
            fleet.calls.call(owner, { ...request, image: sent.image }, signal),
          )
          const status = v.parse(v.looseObject({ ...Upgraded.entries, image: v.looseObject({ id: Text }) }), answer)
          const isShown = (): boolean => fleet.view.workloads().some((one) => one.id === workload && one.image?.id === status.image.id)
          await fleet.view.until(isShown, NEWS_WAIT_MS)
          return status
        },
      ),
  }),
}

export const IMAGE_PEER_OPERATIONS: Operations = {
  'upgrade-image': operation({
    summary: 'Gives a machine of this node a new version of its image.',
    right: 'deploy',
    args: v.object({ ...Upgrade.entries, image: ImageSchema }),
    expects: 'by itself',
    result: Status,
    handle: ({ image: named, ...order }, context) =>
      context.fleet.launches.receive({ ...LAUNCH, kind: 'run', workload: order.workload, image: named }, ({ image }) =>
        upgradeHere(order, image, context),
      ),
  }),
}

/** Whether `revert` means the version of an image. */
export const runsImage = (workload: WorkloadId, { runtime }: OperationContext): boolean =>
  runtime.table.find(workload)?.orders?.['revert-image'] !== undefined

export async function previewImageRevert(workload: WorkloadId, context: OperationContext): Promise<readonly string[]> {
  const { id } = v.parse(v.object({ id: Text }), await tell('revert-image', { workload, dryRun: true }, context))
  const effects = 'Its volumes stay as they are, and what it has written elsewhere stays with the version that it leaves'
  return [`${workload} would reboot into its former image ${id.slice(0, 12)}. ${effects}`]
}

export async function revertImage(workload: WorkloadId, context: OperationContext): Promise<WorkloadStatus> {
  await tell('revert-image', { workload }, context)
  return context.runtime.table.status(workload)
}

async function upgradeHere(
  { epoch, ...order }: v.InferOutput<typeof Upgrade>,
  image: WorkloadImage | undefined,
  context: OperationContext,
): Promise<WorkloadStatus> {
  const { ownership, table, uids } = context.runtime
  using _pinned = uids.pin(order.workload)
  if (context.expected) await requireAsExpected(context.expected, context)
  if (epoch !== undefined && epoch !== ownership.known(order.workload)?.epoch)
    throw new DwcpError(
      'ERR_OWNERSHIP_EPOCH',
      `the command is for epoch ${epoch} of ${order.workload}, which has moved or begun anew since`,
    )
  await tell('upgrade-image', { ...order, image }, context)
  return table.status(order.workload)
}

async function tell(
  name: string,
  args: { readonly workload: WorkloadId; readonly timeoutMs?: number | undefined; readonly [field: string]: unknown },
  context: OperationContext,
): Promise<unknown> {
  const { timeoutMs = SHUTDOWN_MS, workload } = args
  const { fleet, node, runtime, signal } = context
  const options = { details: { workload } }
  if (!runtime.table.has(workload)) throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} does not run on ${node.id}`, options)
  // The loop names each version that it gives.
  if (args['label'] === undefined) requireUndeclared(workload, context)
  requireAtRest(workload, context)
  const { [name]: order, 'image-verdict': verdict } = runtime.table.find(workload)?.orders ?? {}
  if (order === undefined)
    throw new DwcpError('ERR_CORE_UNSUPPORTED', `${workload} is no machine of an image, so it cannot take one`, options)
  try {
    if (args['dryRun'] || verdict === undefined) return await order(args, signal)
    return await verdict({ asked: await fleet.wanted.upgrade(workload, timeoutMs, () => order(args, signal), signal) }, signal)
  } finally {
    fleet.publisher.publish()
  }
}
