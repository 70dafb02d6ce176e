import { DwcpError, type HostedWorkload, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetRequest } from '../../fleet/fleet-messages.js'
import { DEPLOY, type Operation, type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Amount, Base64, Count, NoResult, Text } from '../../operations/entry/schemas.js'
import { notNowError } from '../../workloads/stopped.js'
import { SHUTDOWN_MS } from '../wanted/wanted-machine.js'
import type { Order as WantedOrder } from '../wanted-note.js'

type Order = NonNullable<HostedWorkload['orders']>[string]

/** A timer cannot wait much longer than three weeks. */
export const Timeout: v.GenericSchema<number> = v.pipe(Amount, v.maxValue(86_400_000))
/** A reader of a console is answered within this time, so that its node is not taken for silent. */
const MAX_WAIT_MS = 5_000
/** The base64 of 3 KiB. */
const MAX_TYPED_LENGTH = 4096
/** `condition` is `running`, or the driver's name for the way in which the workload stands still. */
const Outcome = v.object({ condition: Text })

/** The operations that the driver of a workload carries out on its owner, on whichever node they are called. */
export const ORDER_OPERATIONS: Operations = {
  ...order('pause', {
    summary: 'Pauses a virtual machine. It stays paused when it moves.',
    args: v.object({ workload: Text }),
    result: Outcome,
  }),
  ...order('resume', {
    summary: 'Resumes a virtual machine that is paused or asleep.',
    args: v.object({ workload: Text }),
    result: Outcome,
  }),
  ...order('reboot', {
    summary: 'Asks a guest to shut down, and resets its machine when it has (`isClean`), or after `timeoutMs`.',
    args: v.object({ workload: Text, timeoutMs: v.optional(Timeout, SHUTDOWN_MS) }),
    result: v.object({ ...Outcome.entries, isClean: v.boolean() }),
    wanted: ({ timeoutMs }) => ({ to: 'reboot', timeoutMs }),
  }),
  ...order('power-button', {
    summary: 'Asks a guest to shut down, and does not wait for it. `isHeard` is false if the guest has crashed.',
    args: v.object({ workload: Text }),
    result: v.object({ ...Outcome.entries, isHeard: v.boolean() }),
  }),
  ...order('grow-disk', {
    summary: 'Makes a disk of a virtual machine larger while its guest runs. `disk` is its name, or its number from 0.',
    // No quota bounds the disks of a tenant.
    isForTenants: false,
    audited: ['workload', 'disk', 'sizeBytes'],
    args: v.object({ workload: Text, disk: v.optional(v.union([Count, Text]), 0), sizeBytes: Count }),
    result: v.object({ ...Outcome.entries, sizeBytes: Count }),
    wanted: ({ disk, sizeBytes }) => ({ to: 'grow', disk, sizeBytes }),
  }),
  ...order('change-machine', {
    summary:
      'Keeps options for the next start of a machine that is on and was made from a disk image. `run-machine` calls it, and `inline` has the options of that. The machine of a container image keeps none, and names those that it has not as `unlike`.',
    isForTenants: false,
    audited: ['workload'],
    args: v.object({ workload: Text, inline: v.record(v.string(), v.unknown(), 'it must be an object') }),
    result: v.partial(v.object({ ...Outcome.entries, pending: Text, ignored: v.string(), unlike: v.array(Text) })),
    handle(args, context) {
      const { workload } = args
      const change = context.runtime.table.find(workload)?.orders?.['change-machine']
      if (change === undefined) {
        const message = `${workload} was not made from a disk image, or is not on: its options cannot be changed in this way`
        throw new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload } })
      }
      requireAtRest(workload, context)
      const freeBytes = context.context.room.free(workload).memoryBytes
      return change({ ...args, freeBytes }, context.signal).finally(() => context.fleet.publisher.publish())
    },
  }),
  ...order('console.read', {
    summary:
      'Reads the serial console of a virtual machine, and waits up to `waitMs` for output. Ask again `from` the `next` position; without one, the history comes first.',
    isChange: false,
    isRead: true,
    args: v.object({ workload: Text, from: v.optional(Count), waitMs: v.optional(v.pipe(Amount, v.maxValue(MAX_WAIT_MS)), 0) }),
    result: v.object({ data: Base64, position: Count, next: Count }),
    handle: (args, context) => orderOf('console.read', args.workload, context)(args, context.signal),
  }),
  ...order('console.type', {
    summary: 'Types on the serial console of a virtual machine.',
    args: v.object({ workload: Text, data: v.pipe(v.string(), v.base64(), v.maxLength(MAX_TYPED_LENGTH)) }),
    result: NoResult,
    async handle(args, context) {
      const type = orderOf('console.type', args.workload, context)
      // A guest runs on while its memory is copied, which may take hours.
      if (context.runtime.migrator.phase(args.workload) !== 'copying') requireAtRest(args.workload, context)
      return type(args, context.signal)
    },
  }),
}

/** Makes the operation that passes its arguments to the order of that name in `HostedWorkload.orders`. */
function order<Args extends { readonly workload: WorkloadId }>(
  name: string,
  {
    isForTenants = true,
    wanted,
    ...entry
  }: Pick<Operation<Args>, 'summary' | 'args' | 'result'> &
    Partial<Operation<Args, unknown, never>> & {
      readonly isForTenants?: boolean
      /** What is stored and brought about instead, if the driver lets its node take the steps. */
      readonly wanted?: (args: NoInfer<Args>) => Extract<WantedOrder, { to: 'reboot' | 'grow' }>
    },
): Operations {
  const defaults = {
    ...DEPLOY,
    ...(isForTenants && ({ tenants: 'confined' } as const)),
    forwarding: { request: async (args: Args): Promise<FleetRequest> => ({ ...args, kind: `order.${name}` }) },
    async handle(args: Args, context: OperationContext) {
      const carryOut: Order =
        wanted && context.runtime.table.find(args.workload)?.orders?.['guest.look']
          ? (_args, signal) => context.fleet.wanted.change(args.workload, wanted(args), signal)
          : orderOf(name, args.workload, context)
      requireAtRest(args.workload, context)
      const result = await carryOut(args, context.signal)
      context.fleet.publisher.publish()
      return result
    },
  } as const
  return { [name]: operation<Args, unknown>({ ...defaults, ...entry }) }
}

function orderOf(name: string, workload: WorkloadId, { node, runtime: { table } }: OperationContext): Order {
  const options = { details: { workload } }
  if (!table.has(workload)) throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} does not run on ${node.id}`, options)
  const found = table.find(workload)?.orders?.[name]
  if (found !== undefined) return found
  throw new DwcpError('ERR_CORE_UNSUPPORTED', `"${name}" is for virtual machines that are on, and ${workload} is none`, options)
}

/** A workload that moves, or may have moved, must not be changed: another node may run it already. */
export function requireAtRest(workload: WorkloadId, { runtime: { table } }: OperationContext): void {
  const { state, status } = table.status(workload)
  if (state !== 'running') throw notNowError('ERR_MIGRATION_IN_PROGRESS', workload, status)
}
