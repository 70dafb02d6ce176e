// An order may say which workload it means, and on which node. Its name alone may have passed to another workload since.
import { isRecord, withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, uidOfDisks, type WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'
import type { FleetParts } from '../../node/node-fleet.js'
import type { Runtime } from '../../node/runtime.js'
import { type Expected, requireExpected } from '../../workload-uids.js'
import { isObjectSchema } from './dry-run.js'
import { Text } from './schemas.js'

interface OperationParts {
  readonly node: { readonly id: NodeId }
  readonly runtime: Runtime
  readonly fleet: FleetParts
}

interface Order {
  readonly args: object
  readonly newArguments?: readonly string[]
  readonly forwarding?: object
  readonly expects?: 'here' | 'by itself'
  handle(args: unknown, context: OperationParts & { readonly expected?: Expected | undefined }): Promise<unknown>
}

export const EXPECTATIONS: Readonly<Record<'uid' | 'expectedNode', v.OptionalSchema<v.GenericSchema<string>, undefined>>> = {
  uid: v.optional(Text),
  expectedNode: v.optional(Text),
}
const Given = v.object({ workload: v.string(), epoch: v.optional(v.number()), ...EXPECTATIONS })

/** Gives an order on a workload the arguments `uid` and `expectedNode`. Its handler gets them as `expected` of its context. */
export function withExpectations<Entry extends Order>(entry: Entry): Entry {
  const { args, forwarding, newArguments = [], expects = forwarding && 'here' } = entry
  if (expects === undefined || !isObjectSchema(args)) return entry
  return {
    ...entry,
    args: v.object({ ...args.entries, ...EXPECTATIONS }),
    newArguments: [...newArguments, ...Object.keys(EXPECTATIONS)],
    async handle(given: unknown, context: OperationParts) {
      const { epoch, ...expected } = v.parse(Given, given)
      const rest = withoutExpectations(given)
      if ((expected.uid ?? expected.expectedNode ?? epoch) === undefined) return entry.handle(rest, context)
      using _pinned = expects === 'here' ? context.runtime.uids.pin(expected.workload) : undefined
      if (expects === 'here') await requireAsExpected(expected, context)
      return await entry.handle(rest, { ...context, expected })
    },
  }
}

export function withoutExpectations(args: unknown): object {
  const { uid: _uid, expectedNode: _node, ...rest } = isRecord(args) ? args : {}
  return rest
}

/** Checks a workload of this node, or one that has no owner. @throws `ERR_OWNERSHIP_EPOCH` */
export async function requireAsExpected(expected: Expected, context: OperationParts): Promise<void> {
  if ((expected.uid ?? expected.expectedNode) !== undefined) requireExpected(expected, await whereIs(expected.workload, context))
}

/**
 * Gives what an owner has to check. One of 3.4.0 cannot, so the disks of its machine are asked for just before.
 * @throws `ERR_OWNERSHIP_EPOCH`, `ERR_CORE_OLDER_NODE`
 */
export async function expectationsFor(owner: NodeId, expected: Expected, { fleet }: OperationParts): Promise<object> {
  const { expectedNode, uid, workload } = expected
  if (fleet.view.supports(owner, 'uids')) return withoutUndefined({ uid, expectedNode })
  requireExpected({ workload, expectedNode }, { node: owner })
  if (uid === undefined) return {}
  const disks = (await fleet.disks.survey(workload)).newest.find(({ node }) => node === owner)
  if (disks === undefined) {
    const message = `${workload} is on ${owner}, whose older version would ignore "uid": upgrade it. Nothing was done`
    throw new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { node: owner, argument: 'uid' } })
  }
  requireExpected(expected, { node: owner, uid: uidOfDisks(disks) })
  return {}
}

async function whereIs(workload: WorkloadId, { fleet, node, runtime }: OperationParts): Promise<Parameters<typeof requireExpected>[1]> {
  await fleet.disks.local.read(workload)
  const grant = runtime.ownership.known(workload)
  if (runtime.table.has(workload)) return { node: node.id, uid: runtime.uids.own(workload, grant?.epoch ?? 0) }
  const { newest } = await fleet.disks.survey(workload)
  const disks = newest.find((one) => one.node === node.id) ?? newest[0]
  if (disks !== undefined) return { node: disks.node, uid: uidOfDisks(disks) }
  return { node: grant?.owner, uid: fleet.statuses.known(workload)[0]?.uid }
}
