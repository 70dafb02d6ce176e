import { bytesIn, type LoopState } from '@dwcp/control'
import * as v from 'valibot'
import { notesIn, type Order } from './records.js'

/** The part of a pool's cost that falls to a tenant. `(none)` stands for workloads without one, and `(unused)` for room that nobody reserves. */
export interface CostShare {
  readonly tenant: string
  readonly usdPerHour: number
  readonly usd: number
}

/** What a pool had cost at `atMs`. It is written only when a rate changes. */
export interface Bill {
  readonly sinceMs: number
  readonly atMs: number
  readonly shares: readonly CostShare[]
}

const HOUR_MS = 3_600_000
const UNUSED = '(unused)'
const BillSchema: v.GenericSchema<unknown, Bill> = v.object({
  sinceMs: v.number(),
  atMs: v.number(),
  shares: v.array(v.object({ tenant: v.string(), usdPerHour: v.number(), usd: v.number() })),
})

export const billsIn = (state: LoopState): ReadonlyMap<string, Bill> => notesIn(state, 'bills/', BillSchema)

export function sharesAt({ atMs, shares }: Bill, nowMs: number): readonly CostShare[] {
  return shares.map((share) => ({ ...share, usd: share.usd + (share.usdPerHour * Math.max(0, nowMs - atMs)) / HOUR_MS }))
}

/** The bill of a pool with these orders from now on, or undefined if no rate has changed. */
export function nextBill(
  state: LoopState,
  orders: readonly (readonly [string, Order])[],
  bill: Bill | undefined,
  nowMs: number,
): Bill | undefined {
  const rates = ratesOf(state, orders)
  const former = new Map((bill === undefined ? [] : sharesAt(bill, nowMs)).map((share) => [share.tenant, share]))
  const shares = [...new Set([...former.keys(), ...rates.keys()])].sort().map((tenant) => {
    return { tenant, usdPerHour: Math.round((rates.get(tenant) ?? 0) * 1e9) / 1e9, usd: former.get(tenant)?.usd ?? 0 }
  })
  const isSame = shares.every(({ tenant, usdPerHour }) => usdPerHour === (former.get(tenant)?.usdPerHour ?? 0))
  // The time that a clock has gone back must not be billed again.
  return isSame ? undefined : { sinceMs: bill?.sinceMs ?? nowMs, atMs: Math.max(nowMs, bill?.atMs ?? 0), shares }
}

/** A workload pays for the share of its machine's cores or memory that it reserves, whichever is larger. */
function ratesOf({ observed, specs }: LoopState, orders: readonly (readonly [string, Order])[]): ReadonlyMap<string, number> {
  const tenants = new Set(specs.flatMap(({ spec }) => (spec.kind === 'tenant' ? [spec.name] : [])))
  const rates = new Map<string, number>()
  const add = (tenant: string, usdPerHour: number): unknown => rates.set(tenant, (rates.get(tenant) ?? 0) + usdPerHour)
  for (const [name, { machine, wasListed }] of orders) {
    if (!wasListed) continue
    const parts = [...observed.workloads].flatMap(([workload, { ended, node, report }]) => {
      if (node !== name || ended !== undefined || report === undefined) return []
      const prefix = workload.slice(0, Math.max(0, workload.indexOf('/')))
      const part = Math.max(report.demand.cpuMilli / (1000 * machine.cpu), report.demand.memoryBytes / bytesIn(machine.memory))
      return [{ tenant: tenants.has(prefix) ? prefix : '(none)', part }]
    })
    const used = parts.reduce((sum, { part }) => sum + part, 0)
    for (const { part, tenant } of parts) add(tenant, (machine.usdPerHour * part) / Math.max(1, used))
    add(UNUSED, machine.usdPerHour * Math.max(0, 1 - used))
  }
  return rates
}
