import type { OwnTime } from '@dwcp/base'
import type { MemberState, NodeId } from '@dwcp/interface'
import type { Claim, SwimMessage } from './messages.js'
import type { SwimTuning } from './tuning.js'

/** What the driver has to carry out, in order. This member's own rumours are not signed yet. */
export type SwimOutput =
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: SwimMessage }
  | { readonly kind: 'member'; readonly claim: Claim; readonly state: MemberState | 'unlisted' }
  | { readonly kind: 'same-name'; readonly address: string }
  | { readonly kind: 'flood'; readonly peer: NodeId }

/** What the parts of one member share. */
export interface SwimContext {
  readonly self: NodeId
  readonly tuning: SwimTuning
  readonly outputs: SwimOutput[]
  readonly time: Pick<OwnTime, 'monotonicMs' | 'stopwatch'>
  readonly random: () => number
  readonly send: (to: NodeId, message: SwimMessage) => void
  /** How long this member has been running. It leaves out stalls, so that they let no timeout expire. */
  nowMs: number
}
