export type { DocumentLimits, DocumentPath, RefusedChange, SharedDocument } from './documents/document-types.js'
export type { AssErrorCode } from './errors.js'
export { Replica } from './replica/replica.js'
export type { ReplicaLimits } from './replica/replica-types.js'
export { openState } from './store/open-state.js'
export type { OpenedState, StateDump, StateOptions, SystemState } from './store/state-options.js'
export type {
  Consistency,
  EventualOptions,
  FieldRule,
  FlushOptions,
  MapChange,
  MapOptions,
  OwnedEntry,
  OwnedMap,
  SharedCounter,
  SharedMap,
  SharedRegister,
  SharedSet,
  State,
  StateStatus,
  StrongOptions,
  WaitOptions,
  Watchable,
  WrittenValue,
} from './store/state-types.js'
export type { StateGroup } from './strong/state-group.js'
export type { SyncTuning } from './sync/tuning.js'
