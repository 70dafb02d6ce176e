import { createHash, type Hash } from 'node:crypto'
import { hashDiskBytes, LinkedAbort, onAbort, toBase64, unlessAborted, withoutUndefined } from '@dwcp/base'
import { type DiskExport, DwcpError, type ExportedBytes, isDwcpError, type StoredBytes } from '@dwcp/interface'
import * as v from 'valibot'
import { MACHINE_KIND } from '../../kinds/kind-names.js'
import { requireCopyHere, takeExportSlot } from '../../operations/entry/exports.js'
import {
  ADMINISTER,
  type OperationContext,
  type Operations,
  operation,
  operationError,
  requireFollower,
} from '../../operations/entry/operation.js'
import { Base64, Count, Text } from '../../operations/entry/schemas.js'
import { confined, findMachine, findToCopy, SnapshotName } from './snapshot-operations.js'

/** A caller that reads nothing for so long is given up, since the snapshots and backups of the machine wait for its export. */
const UNREAD_MS = 60_000
const Args = v.object({ workload: Text, from: v.optional(SnapshotName), on: v.optional(Text) })
const Result = v.object({
  node: Text,
  disks: v.array(v.object({ name: Text, sizeBytes: Count, digest: Text })),
  notes: v.array(v.string()),
})
const Bytes = v.object({ name: Text, offset: Count, data: Base64 })

/** The export of a machine's disks. Their node sends an archive as for a clone, so it need not know the operation. */
export const EXPORT_OPERATIONS: Operations = {
  'export-disks': operation({
    summary:
      'Sends the disks of a virtual machine, or of its snapshot `from`, as standalone qcow2 files of one moment. Each event has `data` for the file `name` at `offset`. Only the result says that they are complete, and has the `digest` of the events of each.',
    ...ADMINISTER,
    tenants: 'confined',
    args: Args,
    expects: 'by itself',
    result: Result,
    events: Bytes,
    handle: (args, context) => confined(args.workload, context, () => exportDisks(args, context)),
  }),
}

async function exportDisks(
  { from, on, workload }: v.InferOutput<typeof Args>,
  call: OperationContext<v.InferOutput<typeof Bytes>>,
): Promise<v.InferOutput<typeof Result>> {
  const { context, fleet } = call
  if (from === undefined && on !== undefined) throw operationError('"on" chooses among snapshots, so it needs "from"')
  const { node } = await (from === undefined ? findMachine(workload, call) : findToCopy('export', { workload, name: from, on }, call))
  requireFollower('export-disks', call)
  const store = context.kinds.find(MACHINE_KIND)?.archives
  if (store?.exportDisks === undefined)
    throw new DwcpError('ERR_CORE_UNSUPPORTED', `${call.node.id} runs no virtual machines, so it exports none: ask ${node}`)
  await requireCopyHere(workload, node, call)
  using _slot = takeExportSlot(call)
  using ending = new LinkedAbort(call.signal, context.closing)
  const { signal } = ending
  const hashes = new Map<string, Hash>()
  const write = async ({ bytes, name, offsetBytes: offset }: ExportedBytes): Promise<void> => {
    signal.throwIfAborted()
    hashes.set(name, hashDiskBytes(hashes.get(name) ?? createHash('sha256'), offset, bytes))
    const giveUp = (): void => ending.abort(operationError(`its caller has read nothing for ${UNREAD_MS / 1000} s`))
    using _timer = context.clock.after(UNREAD_MS, giveUp)
    await unlessAborted(signal, call.send({ name, offset, data: toBase64(bytes) }))
  }
  let exported: DiskExport | undefined
  const sink = async (archive: StoredBytes, interrupted?: AbortSignal): Promise<void> => {
    using _listener = onAbort(interrupted, () => ending.abort(interrupted?.reason))
    exported = await store.exportDisks?.(archive, { write, signal })
  }
  try {
    await fleet.checkpoints.fetch(node, workload, sink, { archive: { use: 'clone', ...withoutUndefined({ snapshot: from }) }, signal })
    if (exported === undefined) throw new DwcpError('ERR_CORE_DISKS', `${node} has sent none`)
    for (const bytes of exported.rest) await write(bytes)
  } catch (error) {
    const cause: unknown = signal.reason ?? error
    // The causes speak of "it".
    if (!isDwcpError(cause) || call.signal.aborted) throw cause
    const advice = cause.code === 'ERR_AMST_CANCELLED' ? '. A stop or a move of the machine ends an export, so try it again' : ''
    throw new DwcpError(cause.code, `the disks of ${workload} were not exported: ${cause.message}${advice}`, {
      cause,
      details: { workload, node },
    })
  }
  const disks = exported.disks.map((disk) => ({ ...disk, digest: hashes.get(disk.name)?.digest('hex') ?? '' }))
  return { node, disks, notes: exported.leftOut.map((what) => `left out: ${what}`) }
}
