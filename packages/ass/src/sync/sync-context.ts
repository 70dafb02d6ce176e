import type { PeerLinks } from './peer-links.js'
import type { PeerView } from './peer-view.js'
import type { RecordIndex } from './record-index.js'
import type { SyncHost } from './sync-host.js'
import type { SyncTuning } from './tuning.js'

/** What the parts of the core share. */
export interface SyncContext {
  readonly host: SyncHost
  readonly tuning: SyncTuning
  readonly index: RecordIndex
  readonly view: PeerView
  readonly links: PeerLinks
}
