import type { LoopState, PoolMachine, PoolSite } from '@dwcp/control'
import * as v from 'valibot'

/** The record of one machine. It is written before the provider is called, and deleted when the machine is gone. */
export interface Order {
  readonly pool: string
  /** These are copies, since the pool's spec may change or be deleted while the machine runs. */
  readonly site: PoolSite
  readonly machine: PoolMachine
  readonly labels: Readonly<Record<string, string>>
  /** A machine that is `draining` may still be kept. From `ending` there is no way back. */
  readonly state: 'ordered' | 'joined' | 'draining' | 'ending'
  /** When it came into this state. */
  readonly sinceMs: number
  /** How often the provider was asked to create it. */
  readonly calls: number
  readonly wasListed: boolean
}

/** The pauses of a pool whose machines have failed to come. They end with a change of the spec. */
export interface Backoff {
  readonly revision: number
  /** The latest pause. A renter of 3.0.0 knows only this one, and applies it to all types. */
  readonly failures: number
  readonly untilMs: number
  /** The pause of each type of machine. A cloud that has sold out one type usually has another. */
  readonly types?: Readonly<Record<string, Pick<Backoff, 'failures' | 'untilMs'>>> | undefined
}

const Text = v.optional(v.string())
const OrderSchema: v.GenericSchema<unknown, Order> = v.object({
  pool: v.string(),
  site: v.object({ provider: v.picklist(['aws', 'azure', 'gcp', 'local']), region: Text, project: Text }),
  machine: v.object({ type: v.string(), cpu: v.number(), memory: v.string(), usdPerHour: v.number() }),
  labels: v.record(v.string(), v.string()),
  state: v.picklist(['ordered', 'joined', 'draining', 'ending']),
  sinceMs: v.number(),
  calls: v.number(),
  wasListed: v.boolean(),
})
const Pause = v.object({ failures: v.number(), untilMs: v.number() })
const BackoffSchema: v.GenericSchema<unknown, Backoff> = v.object({
  revision: v.number(),
  ...Pause.entries,
  types: v.optional(v.record(v.string(), Pause)),
})

/** A value that this version cannot read is left out, and so is left alone. */
export function notesIn<Note>(state: LoopState, prefix: string, schema: v.GenericSchema<unknown, Note>): ReadonlyMap<string, Note> {
  const isNote = (entry: readonly [string, unknown]): entry is [string, Note] => v.is(schema, entry[1])
  return new Map([...state.notes(prefix)].filter(isNote))
}

export const ordersIn = (state: LoopState): ReadonlyMap<string, Order> => notesIn(state, 'machines/', OrderSchema)
export const backoffsIn = (state: LoopState): ReadonlyMap<string, Backoff> => notesIn(state, 'backoffs/', BackoffSchema)

/** Names the place whose list has a site's machines. */
export const placeOf = ({ project = '', provider, region = '' }: PoolSite): string => `${provider} ${region} ${project}`.trim()

export const usdPerHourOf = (orders: readonly Order[]): number => orders.reduce((sum, { machine }) => sum + machine.usdPerHour, 0)
