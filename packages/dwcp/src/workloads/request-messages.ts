import type { Address, NodeId, WorkloadId } from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { type MessageParser, messageParser, Name } from '../links/message-parser.js'

/** The channel on which clients ask where workloads are. */
export const WORKLOAD_CHANNEL = 'workload'

interface Subject {
  readonly workload: WorkloadId
  readonly sequence: number
}

/** Asks a node that does not know where a workload is whether it has ended. */
export interface FateQuestion extends Subject {
  readonly kind: 'fate'
  /** The reply repeats this number. A reply from before the workload's last known move is ignored. */
  readonly round: number
}

/** Asks where to look for a workload if this node stops answering. Only the owner of a durable workload replies. */
interface StandbyQuestion {
  readonly kind: 'standbys'
  readonly workload: WorkloadId
}

export interface StandbyReply extends StandbyQuestion {
  readonly nodes: readonly NodePlace[]
}

/** Asks where other nodes of the cluster listen. The node replies now, and after each change. */
interface ContactsQuestion {
  readonly kind: 'contacts'
}

interface ContactsReply extends ContactsQuestion {
  readonly nodes: readonly NodePlace[]
}

/** A node and where it listens. */
export interface NodePlace {
  readonly name: NodeId
  readonly address: Address
}

/** Comes before each reply that names a node with homes. */
export interface HomesNotice {
  readonly kind: 'homes'
  readonly node: NodeId
  readonly homes: readonly NodePlace[]
}

/** All that a node sends to a client on {@link WORKLOAD_CHANNEL}. */
export type NodeReply = LocationReply | StandbyReply | ContactsReply | HomesNotice

/** The most nodes in a {@link StandbyReply}. One that is alive is enough, since it names the owner. */
export const MAX_STANDBYS = 8

/** Asks whether a node runs a workload. */
interface LocateQuestion {
  readonly kind: 'locate'
  readonly workload: WorkloadId
}

type Question = FateQuestion | StandbyQuestion | ContactsQuestion | LocateQuestion

/** What a node knows of a workload that nobody runs: it has ended, it was lost with its process or its last copy, or nothing is known of it. */
export interface Fate {
  readonly state: 'ended' | 'lost' | 'unknown'
  readonly reason?: string
  /** Whether a group has agreed on this, or only one node says it. */
  readonly isAgreed: boolean
}

export type LocationReply =
  | { readonly kind: 'here'; readonly workload: WorkloadId; readonly epoch: number }
  /** The workload runs on `owner` now. */
  | { readonly kind: 'moved'; readonly workload: WorkloadId; readonly owner: NodeId; readonly epoch: number; readonly address?: Address }
  /**
   * The workload is stopped for a moment, and a `moved` or an answer follows. If it moves, it moves to `toward`, which can be asked
   * already.
   */
  | (Subject & { readonly kind: 'wait'; readonly toward?: NodeId; readonly address?: Address })
  | (Subject & { readonly kind: 'unknown' })
  | (Subject & { readonly kind: 'fate'; readonly round: number } & Fate)

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const Text = v.pipe(v.string(), v.maxLength(4096))
const subject = { workload: Name, sequence: Count }
const AddressSchema: v.GenericSchema<Address> = v.strictObject({
  host: v.pipe(v.string(), v.maxLength(255)),
  port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
})
const Places = v.pipe(v.array(v.strictObject({ name: Name, address: AddressSchema })), v.maxLength(MAX_STANDBYS))

export const parseQuestion: MessageParser<Question> = messageParser(
  v.variant('kind', [
    v.strictObject({ kind: v.literal('fate'), ...subject, round: Count }),
    v.strictObject({ kind: v.literal('standbys'), workload: Name }),
    v.strictObject({ kind: v.literal('contacts') }),
    v.strictObject({ kind: v.literal('locate'), workload: Name }),
  ]),
)
export const parseReply: MessageParser<NodeReply> = messageParser(
  v.variant('kind', [
    v.strictObject({ kind: v.literal('here'), workload: Name, epoch: Count }),
    v.strictObject({ kind: v.literal('moved'), workload: Name, owner: Name, epoch: Count, address: v.exactOptional(AddressSchema) }),
    v.strictObject({ kind: v.literal('wait'), ...subject, toward: v.exactOptional(Name), address: v.exactOptional(AddressSchema) }),
    v.strictObject({ kind: v.literal('unknown'), ...subject }),
    v.strictObject({
      kind: v.literal('fate'),
      ...subject,
      round: Count,
      isAgreed: v.boolean(),
      state: v.picklist(['ended', 'lost', 'unknown']),
      reason: v.exactOptional(Text),
    }),
    v.strictObject({ kind: v.literal('standbys'), workload: Name, nodes: Places }),
    v.strictObject({ kind: v.literal('contacts'), nodes: Places }),
    v.object({ kind: v.literal('homes'), node: Name, homes: Places }),
  ]),
)

export function encodeMessage(message: Question | NodeReply): Uint8Array {
  return encode(message)
}
