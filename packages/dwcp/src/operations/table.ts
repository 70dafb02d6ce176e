import { EXEC_OPERATIONS, EXEC_PEER_OPERATIONS } from '../machines/operations/exec-operations.js'
import { EXPORT_OPERATIONS } from '../machines/operations/export-disks.js'
import { IMAGE_OPERATIONS } from '../machines/operations/image-operations.js'
import { IMAGE_PEER_OPERATIONS, IMAGE_UPGRADE_OPERATIONS } from '../machines/operations/image-upgrades.js'
import { DISK_OPERATIONS, DISK_PEER_OPERATIONS } from '../machines/operations/off-operations.js'
import { ORDER_OPERATIONS } from '../machines/operations/order-operations.js'
import { SNAPSHOT_JOBS, SNAPSHOT_OPERATIONS } from '../machines/operations/snapshot-operations.js'
import { SNAPSHOT_PEER_OPERATIONS } from '../machines/operations/snapshot-steps.js'
import { ENV_OPERATIONS, ENV_PEER_OPERATIONS } from '../programs/operations/env-operations.js'
import { OBJECT_OPERATIONS } from '../programs/operations/object-operations.js'
import { COPY_OPERATIONS, COPY_PEER_OPERATIONS } from './copy-operations.js'
import { DRAIN_OPERATIONS, DRAIN_PEER_OPERATIONS } from './drain-operations.js'
import type { Operation } from './entry/operation.js'
import { UPLOAD_OPERATIONS, UPLOAD_PEER_OPERATIONS } from './entry/uploads.js'
import { FIGURE_OPERATIONS } from './figure-operations.js'
import { FLAG_OPERATIONS } from './flag-operations.js'
import { FLEET_OPERATIONS, FLEET_PEER_OPERATIONS } from './fleet-operations.js'
import { GROUP_OPERATIONS, GROUP_PEER_OPERATIONS } from './group-operations.js'
import { JOB_OPERATIONS, JOB_PEER_OPERATIONS } from './jobs/job-operations.js'
import { LOG_OPERATIONS, LOG_PEER_OPERATIONS } from './log-operations.js'
import { LOSS_OPERATIONS } from './loss-operations.js'
import { OWNER_OPERATIONS } from './owner-operations.js'
import { PEER_OPERATIONS } from './peer-operations.js'
import { RECOVERY_OPERATIONS, RECOVERY_PEER_OPERATIONS } from './recovery-operations.js'
import { REVERT_OPERATIONS } from './revert-operations.js'
import { SECURITY_OPERATIONS } from './security-operations.js'
import { STATE_OPERATIONS } from './state-operations.js'
import { STOP_OPERATIONS } from './stop-operations.js'
import { STORE_OPERATIONS } from './store-operations.js'
import { WORKLOAD_OPERATIONS } from './workload-operations.js'

/** All that a node can be told to do, by name. A name that was released never changes. */
export const OPERATIONS: ReadonlyMap<string, Operation> = new Map(
  Object.entries({
    ...WORKLOAD_OPERATIONS,
    ...DRAIN_OPERATIONS,
    ...UPLOAD_OPERATIONS,
    ...JOB_OPERATIONS,
    ...IMAGE_OPERATIONS,
    ...IMAGE_UPGRADE_OPERATIONS,
    ...OWNER_OPERATIONS,
    ...REVERT_OPERATIONS,
    ...OBJECT_OPERATIONS,
    ...ENV_OPERATIONS,
    ...LOG_OPERATIONS,
    ...FIGURE_OPERATIONS,
    ...ORDER_OPERATIONS,
    ...EXEC_OPERATIONS,
    ...STOP_OPERATIONS,
    ...DISK_OPERATIONS,
    ...SNAPSHOT_OPERATIONS,
    ...EXPORT_OPERATIONS,
    ...LOSS_OPERATIONS,
    ...COPY_OPERATIONS,
    ...FLEET_OPERATIONS,
    ...SECURITY_OPERATIONS,
    ...FLAG_OPERATIONS,
    ...GROUP_OPERATIONS,
    ...RECOVERY_OPERATIONS,
    ...STORE_OPERATIONS,
    ...STATE_OPERATIONS,
  }),
)

/** All that other nodes can call, by its name on the wire. */
export const PEER_CALLS: ReadonlyMap<string, { readonly name: string; readonly entry: Operation }> = new Map([
  ...Object.entries({
    ...PEER_OPERATIONS,
    ...FLEET_PEER_OPERATIONS,
    ...DISK_PEER_OPERATIONS,
    ...SNAPSHOT_PEER_OPERATIONS,
    ...UPLOAD_PEER_OPERATIONS,
    ...IMAGE_PEER_OPERATIONS,
    ...ENV_PEER_OPERATIONS,
    ...LOG_PEER_OPERATIONS,
    ...COPY_PEER_OPERATIONS,
    ...DRAIN_PEER_OPERATIONS,
    ...JOB_PEER_OPERATIONS,
    ...GROUP_PEER_OPERATIONS,
    ...RECOVERY_PEER_OPERATIONS,
  }).map(([kind, entry]) => [kind, { name: `peer.${kind}`, entry }] as const),
  ...Object.entries({ ...OWNER_OPERATIONS, ...REVERT_OPERATIONS, ...STOP_OPERATIONS, ...FIGURE_OPERATIONS, ...SNAPSHOT_JOBS }).map(
    ([name, entry]) => [name.replace(/^fleet-/, ''), { name, entry }] as const,
  ),
  ...Object.entries({ ...ORDER_OPERATIONS, ...EXEC_PEER_OPERATIONS }).map(([name, entry]) => [`order.${name}`, { name, entry }] as const),
])
