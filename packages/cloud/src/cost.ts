import type { Control } from '@dwcp/control'
import { type DwcpNode, defineOperation } from '@dwcp/core'
import type { Clock } from '@dwcp/interface'
import * as v from 'valibot'
import { billsIn, type CostShare, sharesAt } from './plan/bill.js'
import { ordersIn } from './plan/records.js'

/** The result of the operation `cost`. It follows from the prices in the specs, and knows nothing of disks, traffic or taxes. */
export interface CostReport {
  readonly estimated: true
  readonly pools: readonly {
    readonly name: string
    /** When its first machine was made. */
    readonly since: string
    readonly usdPerHour: number
    readonly usd: number
    readonly tenants: readonly CostShare[]
  }[]
  readonly machines: readonly {
    readonly name: string
    readonly pool: string
    readonly type: string
    readonly state: string
    readonly usdPerHour: number
  }[]
}

const Amounts = { usdPerHour: v.number(), usd: v.number() }

export function costOperations(control: Control, clock: Clock): Parameters<DwcpNode['operations']['add']>[0] {
  return {
    cost: defineOperation({
      summary: 'Estimates what the rented machines cost now and have cost so far, by pool and tenant.',
      right: 'view',
      role: 'viewer',
      args: v.object({}),
      result: v.object({
        estimated: v.literal(true),
        pools: v.array(
          v.object({ name: v.string(), since: v.string(), ...Amounts, tenants: v.array(v.object({ tenant: v.string(), ...Amounts })) }),
        ),
        machines: v.array(v.object({ name: v.string(), pool: v.string(), type: v.string(), state: v.string(), usdPerHour: v.number() })),
      }),
      async handle() {
        // This waits until the member has read the store.
        await control.get({ kind: 'pool' })
        const state = control.state()
        const pools = [...billsIn(state)].map(([name, bill]) => {
          const tenants = [...sharesAt(bill, clock.nowMs())]
          const sum = (key: 'usd' | 'usdPerHour'): number => tenants.reduce((total, share) => total + share[key], 0)
          return { name, since: new Date(bill.sinceMs).toISOString(), usdPerHour: sum('usdPerHour'), usd: sum('usd'), tenants }
        })
        const machines = [...ordersIn(state)].map(([name, order]) => {
          return { name, pool: order.pool, type: order.machine.type, state: order.state, usdPerHour: order.machine.usdPerHour }
        })
        return { estimated: true as const, pools, machines }
      },
    }),
  }
}
