export type { Backend } from './addon/addon.js'
export type { NativeErrorCode } from './addon/errors.js'
export { type DeltaMatchOptions, deltaApply, deltaMatch } from './delta/delta.js'
export type { DeltaStreams } from './delta/delta-streams.js'
