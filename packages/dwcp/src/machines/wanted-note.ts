// What a node stores with the disks of a machine. It moves with them, and an older version reads the first two fields.
import { randomBytes } from 'node:crypto'
import type { NodeId, WorkloadDisks } from '@dwcp/interface'
import * as v from 'valibot'
import { type Needs, NeedsSchema } from '../fleet/fleet-messages.js'
import { NO_NEEDS, withKind } from '../fleet/room.js'

/** A change of a machine that is on. A guest gets `timeoutMs` to shut down. */
export type Order =
  /** After a stop for its `host` or for a `restore` it is still wanted. After one for its `spec`, that decides. */
  | { readonly to: 'stop'; readonly by: 'order' | 'spec' | 'host' | 'restore'; readonly timeoutMs: number }
  /** One that `isWithdrawn` only boots a guest again that has heard the button. */
  | { readonly to: 'reboot'; readonly timeoutMs: number; readonly isWithdrawn?: boolean | undefined }
  /** It is to run the version that its disk asks for. */
  | { readonly to: 'upgrade'; readonly timeoutMs: number }
  | { readonly to: 'grow'; readonly disk: number | string; readonly sizeBytes: number }

/** What is stored with the disks. The definition, the version and the settings are on them, so each boot has the wanted ones. */
export interface Wanted {
  readonly isStopped: boolean
  /** Set from the beginning of a start until it runs. */
  readonly isToStart?: boolean | undefined
  readonly order?: Order | undefined
}

export interface Note extends Omit<Wanted, 'order'> {
  readonly needs: Needs
  /** A random name that each start gives, and that stays through moves and failovers. */
  readonly run?: string | undefined
  /** The last order, with the node and the disks for which it was given. */
  readonly given?: { readonly order: Order; readonly node: NodeId; readonly identity: string; readonly generation: number } | undefined
}

const timeoutMs = v.number()
const OrderSchema = v.variant('to', [
  v.object({ to: v.literal('stop'), by: v.picklist(['order', 'spec', 'host', 'restore']), timeoutMs }),
  v.object({ to: v.literal('reboot'), timeoutMs, isWithdrawn: v.optional(v.boolean()) }),
  v.object({ to: v.literal('upgrade'), timeoutMs }),
  v.object({ to: v.literal('grow'), disk: v.union([v.number(), v.string()]), sizeBytes: v.number() }),
])
const Given = v.object({ order: OrderSchema, node: v.string(), identity: v.string(), generation: v.number() })
const NoteSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    needs: NeedsSchema,
    isStopped: v.boolean(),
    run: v.optional(v.string()),
    isToStart: v.optional(v.boolean()),
    // A later version may have other orders.
    given: v.fallback(v.optional(Given), undefined),
  }),
)

/** The text that a driver keeps. */
export const noteText = (note: Note): string => JSON.stringify(note)

/** The note of a start, which the driver stores before the machine has an owner. */
export const startNote = (needs: Needs): string =>
  noteText({ needs, isStopped: false, run: randomBytes(9).toString('base64url'), isToStart: true })

/** A note like this one, with which nothing but an order starts the machine. */
export const stoppedNote = (kind: string, text: string | undefined): string =>
  noteText({ needs: parseNote(kind, text).needs, isStopped: true })

/** Reads what {@link noteText} has written. Disks without a note need nothing. */
export function parseNote(kind: string, text: string | undefined): Note {
  const parsed = v.safeParse(NoteSchema, text)
  return parsed.success ? parsed.output : { needs: withKind(NO_NEEDS, kind), isStopped: false }
}

/** The order that still holds. A boot or a move makes it void, but a stop also holds when the keepers have booted the machine again. */
export function orderIn(
  { given, isStopped }: Note,
  disks: Pick<WorkloadDisks, 'identity' | 'generation'>,
  self: NodeId,
): Order | undefined {
  if (given?.node !== self || given.identity !== disks.identity) return undefined
  return given.generation === disks.generation || (isStopped && given.order.to === 'stop') ? given.order : undefined
}
