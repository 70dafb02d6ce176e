import * as v from 'valibot'
import { previewImageRevert, revertImage, runsImage } from '../machines/operations/image-upgrades.js'
import { previewProgramRevert, revertProgram } from '../programs/operations/upgrade-operations.js'
import { DEPLOY, type Operations, operation } from './entry/operation.js'
import { Count, Status, Text } from './entry/schemas.js'

/** The way back from an upgrade. The owner of the workload carries it out. */
export const REVERT_OPERATIONS: Operations = {
  revert: operation({
    summary:
      'Returns a durable workload to its program and state from before its last upgrade. All that was written since is lost. The machine of an image reboots into its former version, and keeps its volumes as they are.',
    ...DEPLOY,
    args: v.object({ workload: Text, epoch: v.optional(Count) }),
    result: Status,
    forwarding: { request: async ({ workload }) => ({ kind: 'revert', workload }) },
    preview: ({ workload }, context) => (runsImage(workload, context) ? previewImageRevert : previewProgramRevert)(workload, context),
    handle: ({ workload }, context) => (runsImage(workload, context) ? revertImage : revertProgram)(workload, context),
  }),
}
