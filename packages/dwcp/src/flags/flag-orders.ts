import { hash } from 'node:crypto'
import type { NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { type Flags, Percentage, SWITCHES } from './flags.js'

/** New values of some flags. With `null`, each node's own file decides that flag again. */
export type FlagChanges = { readonly [Name in keyof Flags]?: Flags[Name] | null }

/** A change of the flags of a whole fleet. */
export interface FlagOrder {
  /** When it was given, in milliseconds since 1970, but higher than that of each order that its node knew. */
  readonly serial: number
  /** The node on which it was given. */
  readonly node: NodeId
  /** Who gave it, unless that was the node's own user. */
  readonly by?: string
  readonly reason?: string
  readonly flags: FlagChanges
}

/** How many orders are kept besides those in force, so that the audit log can record them after a time without a majority. */
const HISTORY_LENGTH = 32

const Switch = v.exactOptional(v.nullable(v.boolean()))
const Words = v.pipe(v.string(), v.maxLength(512))

export const CHANGE_ENTRIES: { readonly [Name in keyof Flags]: v.ExactOptionalSchema<v.GenericSchema<Flags[Name] | null>, undefined> } = {
  ...v.entriesFromList(SWITCHES, Switch),
  v3RolloutPercentage: v.exactOptional(v.nullable(Percentage)),
  forceV1Mode: Switch,
}

export const OrdersSchema: v.GenericSchema<readonly FlagOrder[]> = v.pipe(
  v.array(
    v.object({
      serial: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER)),
      node: Words,
      by: v.exactOptional(Words),
      reason: v.exactOptional(Words),
      flags: v.object(CHANGE_ENTRIES),
    }),
  ),
  v.maxLength(4 * HISTORY_LENGTH),
)

/** Unites two lists of orders, oldest first. Nodes that have heard the same orders get the same list, in whatever sequence they came. */
export function mergeOrders(known: readonly FlagOrder[], heard: readonly FlagOrder[]): readonly FlagOrder[] {
  const all = [...new Map([...heard, ...known].map((order) => [idOf(order), order])).values()].sort(byRank)
  const inForce = new Map(all.flatMap((order) => Object.keys(order.flags).map((name) => [name, order] as const)))
  return all.filter((order, at) => at >= all.length - HISTORY_LENGTH || [...inForce.values()].includes(order))
}

/** The last order that names a flag decides it. So no order undoes the kill switch without saying so. */
export function flagsSetBy(orders: readonly FlagOrder[]): Partial<Flags> {
  const last: FlagChanges = Object.assign({}, ...orders.map(({ flags }) => flags))
  return Object.fromEntries(Object.entries(last).filter(([, value]) => value !== null))
}

/** A short text that is the same on nodes with the same orders. */
export const digestOf = (orders: readonly FlagOrder[]): string =>
  orders.length === 0 ? '' : hash('sha256', orders.map(idOf).join('\n'), 'base64url').slice(0, 12)

const idOf = ({ serial, node }: FlagOrder): string => `${serial} ${node}`

/** Of two orders with the same serial number, the kill switch wins. */
const byRank = (one: FlagOrder, other: FlagOrder): number =>
  one.serial - other.serial ||
  Number(one.flags.forceV1Mode === true) - Number(other.flags.forceV1Mode === true) ||
  (one.node < other.node ? -1 : 1)
