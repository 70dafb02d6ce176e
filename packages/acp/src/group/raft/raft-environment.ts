import type { Envelope } from '../../wire/message-codec.js'
import type { EpochEnvironment } from '../epoch-environment.js'
import type { MemberLog } from '../state/member-log.js'
import type { StoredMarks } from './disk-marks.js'

export interface RaftEnvironment extends EpochEnvironment {
  readonly log: MemberLog
  readonly envelope: Envelope
  readonly snapshotEntries: number
  readonly electionTimeoutMs: number
  readonly storedMarks: StoredMarks
}
