// The encoders that stand-ins share with nodes. The build bundles this one file from the packages' sources, because an internal entry
// for them would make each node load more code.
export { MessageBatcher } from '../../../../packages/acp/src/group/messages/message-batcher.js'
export { FEED } from '../../../../packages/acp/src/group/raft/raft-messenger.js'
export { MEMBERSHIP_CHANNEL } from '../../../../packages/acp/src/membership/start-membership.js'
export type { Message as RaftMessage, Share } from '../../../../packages/acp/src/raft/message.js'
export {
  COUNT_MAX,
  decodeMessage as decodeGossip,
  encodeMessage as encodeGossip,
  isDatagram,
  NO_BYTES,
  type Rumour,
  type SwimMessage,
  signedBytes,
} from '../../../../packages/acp/src/swim/messages.js'
export { decodeMessage as decodeRaft, encodeMessage as encodeRaft } from '../../../../packages/acp/src/wire/message-codec.js'
export { ENDORSEMENT_DOMAIN } from '../../../../packages/ass/src/batch/author.js'
export { spaceOf } from '../../../../packages/ass/src/spaces.js'
export { MessageCodec, type Parcel, type Reply, type Request } from '../../../../packages/ass/src/sync/messages.js'
export { SYNC_CHANNEL } from '../../../../packages/ass/src/sync/sync-channel.js'
export { FEATURE_LEVEL } from '../../../../packages/dwcp/src/fleet/features.js'
export { issueAuthority, issueNode, readRequest } from '../../../../packages/security/src/certificates.js'
export { createKey, keyPem, rawPublicKey, signFor } from '../../../../packages/security/src/keys.js'
export { signStatement } from '../../../../packages/security/src/statements.js'
