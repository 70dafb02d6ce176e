// Holds orders to the tables of docs/internals/ownership.md. Any order may be delayed, so those that nobody has sent are tried too.

export interface OwnershipRecord {
  readonly workload: string
  readonly epoch: number
  readonly owner: string
  readonly active: boolean
  readonly givenBy?: string
  readonly keepers?: readonly string[]
  readonly ended?: string
}

/** An order in the group's log, with the record before it, and the answer of a member that has applied it. */
export interface Order {
  readonly command: { readonly what: string; readonly from: string; readonly subject: string; readonly epoch: number }
  readonly record: OwnershipRecord | undefined
  readonly answer: { readonly record?: OwnershipRecord }
}

/** A new owner pushes the last one out of a list that is so long. */
const KEEPERS_MAX = 16

/** Whether an order may change the record as it has. */
export function isAllowed({ answer: { record: next }, command: { epoch, from, what }, record }: Order): boolean {
  if (what === 'create') return (record === undefined || record.ended !== undefined) && (next?.epoch ?? 0) > (record?.epoch ?? -1)
  if (record === undefined || record.ended !== undefined || record.epoch !== epoch) return false
  if (next?.epoch !== epoch + (what === 'succeed' || what === 'transfer' ? 1 : 0)) return false
  if (what !== 'keep' && record.keepers?.slice(0, KEEPERS_MAX - 1).some((one) => !next.keepers?.includes(one))) return false
  if (what === 'succeed') return record.keepers?.includes(from) === true
  return record.owner === from || (what === 'transfer' && record.givenBy === from && !record.active)
}

/** Asks the product's rule what each node could do to a record, from its epoch or the one before. @returns an order that lacks its right */
export function tryOrders(
  record: OwnershipRecord,
  nodes: readonly string[],
  apply: (command: Order['command'], record: OwnershipRecord) => Order['answer'],
): Order | undefined {
  const commands = ['create', 'activate', 'keep', 'end', 'succeed', 'transfer'].flatMap((what) =>
    nodes.flatMap((from) =>
      (what === 'transfer' ? nodes : ['']).flatMap((object) =>
        [record.epoch - 1, record.epoch].map((epoch) => ({ what, from, subject: record.workload, epoch, object, keepers: nodes })),
      ),
    ),
  )
  const orders = commands.map((command) => ({ command, record, answer: apply(command, record) }))
  return orders.find((order) => (order.answer.record ?? record) !== record && !isAllowed(order))
}

/** Asks the product's rule what the death of each node would do to a durable workload. @returns one that takes more than its own copy */
export function tryBurials(
  { ended, keepers }: OwnershipRecord,
  nodes: readonly string[],
  bury: (dead: string) => OwnershipRecord | undefined,
): string | undefined {
  if (keepers === undefined || ended !== undefined) return undefined
  return nodes.find((dead) => {
    const next = bury(dead)
    return next && keepers.some((one) => one !== dead && (next.ended !== undefined || !next.keepers?.includes(one)))
  })
}
