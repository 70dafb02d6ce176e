import { withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { CHANGE_ENTRIES, type FlagChanges } from '../flags/flag-orders.js'
import type { FleetFlags } from '../fleet/flag-exchange.js'
import { ADMINISTER, type OperationContext, type Operations, operation, operationError, VIEW } from './entry/operation.js'
import { Described, Flag, Text } from './entry/schemas.js'

const Reason = v.object({ reason: v.optional(v.pipe(v.string(), v.maxLength(512))) })
const Result = v.object({
  flags: Described('Partial<Flags>'),
  orders: v.array(Described('FlagOrder')),
  nodes: v.array(v.object({ id: Text, state: v.picklist(['obeys', 'silent', 'older']), v1: v.optional(v.array(Text)) })),
})
/** The audit log follows the orders themselves, so that it also gets those that were given outside the group. */
const ORDER = { ...ADMINISTER, isChange: false, result: Result } as const

/** The operations on the flags of a fleet. None needs a group or a majority. */
export const FLAG_OPERATIONS: Operations = {
  flags: operation({
    summary: 'Gives the flags of the fleet, and what each node does. With `withCounts`, it asks each node for its requests and migrations.',
    ...VIEW,
    args: v.object({ withCounts: Flag }),
    result: Result,
    handle: ({ withCounts = false }, { fleet }) => fleet.flagExchange.survey(withCounts),
  }),

  'flags.set': operation({
    ...ORDER,
    summary: 'Sets flags on all nodes, and waits up to 3 s for the echo of each. With `null`, a node’s own file decides again.',
    args: v.object({ flags: v.strictObject(CHANGE_ENTRIES), ...Reason.entries }),
    async handle({ flags, reason }, context) {
      if (Object.keys(flags).length === 0) throw operationError('"flags" names no flag')
      return give(flags, reason, context)
    },
  }),

  'flags.kill': operation({
    ...ORDER,
    summary: 'Makes all components of all nodes behave as in v1.',
    args: Reason,
    handle: ({ reason }, context) => give({ forceV1Mode: true }, reason, context),
  }),

  'flags.restore': operation({
    ...ORDER,
    summary: 'Undoes `flags.kill`.',
    args: Reason,
    handle: ({ reason }, context) => give({ forceV1Mode: null }, reason, context),
  }),
}

const give = (flags: FlagChanges, reason: string | undefined, { fleet, user }: OperationContext): Promise<FleetFlags> =>
  fleet.flagExchange.give({ flags, ...withoutUndefined({ by: user?.slice(0, 512), reason }) })
