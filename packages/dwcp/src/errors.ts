import type { ConfigurationErrorCode, GroupErrorCode, KvErrorCode, WalErrorCode } from '@dwcp/acp'
import type { AmstErrorCode, AmstFurtherErrorCode } from '@dwcp/amst'
import type { AssErrorCode } from '@dwcp/ass'
import type { HdeErrorCode } from '@dwcp/hde'
import type { ItpErrorCode } from '@dwcp/itp'
import type { MachineErrorCode } from '@dwcp/machines'
import type { MigrationErrorCode } from '@dwcp/migration'
import type { PbaErrorCode } from '@dwcp/pba'
import type { SecurityErrorCode } from '@dwcp/security'
import type { DurableErrorCode, WasmErrorCode } from '@dwcp/wasm'

/** What goes wrong with a node or a client; causes and remedies are in this package's README. */
export type CoreErrorCode =
  | 'ERR_CORE_ADDRESS'
  | 'ERR_CORE_BUSY'
  | 'ERR_CORE_CANCELLED'
  | 'ERR_CORE_CLOSED'
  | 'ERR_CORE_DATA_AT_RISK'
  | 'ERR_CORE_DISKS'
  | 'ERR_CORE_SNAPSHOT'
  | 'ERR_CORE_NO_FORMER_STATE'
  | 'ERR_CORE_DENIED'
  | 'ERR_CORE_FILE'
  | 'ERR_CORE_FLAGS'
  | 'ERR_CORE_HANDED_OVER'
  | 'ERR_CORE_INTERRUPTED'
  | 'ERR_CORE_NO_ANSWER'
  | 'ERR_CORE_NO_GROUP'
  | 'ERR_CORE_NO_IMAGE'
  | 'ERR_CORE_NO_MEMBER'
  | 'ERR_CORE_NO_ROOM'
  | 'ERR_CORE_NODE_RUNNING'
  | 'ERR_CORE_NOT_DURABLE'
  | 'ERR_CORE_OLDER_NODE'
  | 'ERR_CORE_OPERATION'
  | 'ERR_CORE_OTHER_OPTIONS'
  | 'ERR_CORE_OTHER_PROGRAM'
  | 'ERR_CORE_RECOVERY'
  | 'ERR_CORE_STOPPED'
  | 'ERR_CORE_STORED_WORKLOAD'
  | 'ERR_CORE_UNKNOWN_JOB'
  | 'ERR_CORE_UNKNOWN_NODE'
  | 'ERR_CORE_UNKNOWN_WORKLOAD'
  | 'ERR_CORE_UNREACHABLE'
  | 'ERR_CORE_UNSUPPORTED'
  | 'ERR_CORE_WORKLOAD_ENDED'
  | 'ERR_CORE_WORKLOAD_LOST'
  | 'ERR_WORKLOAD_FAILED'

/** What a call to a class may fail with; causes and remedies are in the README of @dwcp/program. */
type CallErrorCode =
  | 'ERR_PROGRAM_BAD_ANSWER'
  | 'ERR_PROGRAM_BAD_REQUEST'
  | 'ERR_PROGRAM_FEED_GAP'
  | 'ERR_PROGRAM_INTERRUPTED'
  | 'ERR_PROGRAM_NO_MEMBER'
  | 'ERR_PROGRAM_STOPPED'
  | 'ERR_PROGRAM_THREW'

/** The codes of the addon with which a pipe fails. */
type PipeErrorCode = 'ERR_NATIVE_CORRUPT' | 'ERR_NATIVE_PEER_LOST' | 'ERR_NATIVE_UNAVAILABLE'

/**
 * The `code` of every error that this package and what it is made of may throw.
 *
 * @example
 * ```ts
 * import { type DwcpErrorCode, isDwcpError } from '@dwcp/core'
 * const isGone = (error: unknown) => isDwcpError<DwcpErrorCode>(error, 'ERR_CORE_WORKLOAD_ENDED')
 * ```
 */
export type DwcpErrorCode =
  | AmstErrorCode
  | AmstFurtherErrorCode
  | AssErrorCode
  | CallErrorCode
  | ConfigurationErrorCode
  | CoreErrorCode
  | GroupErrorCode
  | HdeErrorCode
  | ItpErrorCode
  | KvErrorCode
  | MachineErrorCode
  | MigrationErrorCode
  | PbaErrorCode
  | PipeErrorCode
  | SecurityErrorCode
  | WalErrorCode
  | WasmErrorCode
  | DurableErrorCode
