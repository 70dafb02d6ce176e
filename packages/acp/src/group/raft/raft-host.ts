import type { Envelope } from '../../wire/message-codec.js'
import type { ProtocolHost } from '../protocol.js'
import type { MemberLog } from '../state/member-log.js'
import type { MachineVersions } from '../state/version-tracker.js'
import type { StoredMarks } from './disk-marks.js'

export interface RaftHost extends ProtocolHost {
  readonly records: MemberLog
  readonly envelope: Envelope
  readonly snapshotEntries: number
  readonly electionTimeoutMs: number
  readonly storedMarks: StoredMarks
  readonly learnerVersions: MachineVersions | undefined
}
