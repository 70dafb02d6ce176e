import { isRecord, sleepUntilAborted } from '@dwcp/base'
import type { DwcpNode, FlagOrder, FleetFlags, OperationCaller } from '@dwcp/core/internal'
import type { Parts } from '../loop/parts.js'
import type { AuditEntry } from '../store/audit-log.js'
import { isAtRevision, parseJson, ROOT } from '../store/store.js'

const RETRY_MS = 1000

const isFleetFlags = (value: unknown): value is FleetFlags => isRecord(value) && 'orders' in value

export async function callFlags(node: DwcpNode, name: string, args: Record<string, unknown>, caller: OperationCaller): Promise<FleetFlags> {
  const result = await node.operations.call(name, args, caller)
  if (!isFleetFlags(result)) throw new TypeError(`${name} has not given the flags of the fleet`)
  return result
}

/**
 * Records each order for flags in the audit log, once. Every member tries, because an order needs no majority and may come from a node
 * that is no member, or does not live to see one.
 */
export async function recordOrders(parts: Parts): Promise<void> {
  const { node, report, store } = parts
  const signal = store.closing
  const recorded = new Map<string, number>()
  const catchUp = async (): Promise<void> => {
    while (!signal.aborted && node.flags().fleet !== undefined) {
      try {
        for (const order of (await callFlags(node, 'flags', {}, { signal })).orders)
          if (order.serial > (recorded.get(order.node) ?? 0)) recorded.set(order.node, await record(parts, order))
        return
      } catch (error) {
        report(error)
        await sleepUntilAborted(store.clock, RETRY_MS, signal)
      }
    }
  }
  const changes = node.changes({ signal })
  await catchUp()
  for await (const { kind } of changes) if (kind === 'flags') await catchUp()
}

/** @returns the highest serial of the order's node that is recorded now. */
async function record({ audit, store }: Parts, order: FlagOrder): Promise<number> {
  const key = `${ROOT}flags/recorded/${order.node}`
  // Repeats until this member or another one has recorded it.
  for (;;) {
    const mark = await store.use(undefined, (kv, options) => kv.get(key, options))
    const serial = Number(parseJson(mark?.value) ?? 0)
    if (serial >= order.serial) return serial
    await audit.commit([entryOf(order)], [{ put: key, value: String(order.serial) }], { conditions: [isAtRevision(key, mark?.revision)] })
  }
}

function entryOf({ by = 'local', flags, node, reason, serial }: FlagOrder): AuditEntry {
  const what = flags.forceV1Mode ? 'flags.kill' : flags.forceV1Mode === null ? 'flags.restore' : 'flags.set'
  return { who: by, what, subject: 'flags', why: reason, details: { ...flags, on: node, at: new Date(serial).toISOString() } }
}
