export { type BaselineSource, bytesBase, type DeltaBase, fileBase, joinedBase } from './delta/base.js'
export type { DeltaLimits } from './delta/bounds.js'
export { createDeltaDecoder, type DeltaDecodeOptions, type DeltaDecoder, type DeltaDecoderOptions } from './delta/decoder.js'
export {
  createDeltaEncoder,
  type DeltaEncodeOptions,
  type DeltaEncoder,
  type DeltaEncoderOptions,
  type DeltaStats,
} from './delta/encoder.js'
export { type DeltaSummary, inspectDelta } from './delta/inspect.js'
export type { DeltaLevel, LevelChoice } from './delta/levels.js'
export type { HdeErrorCode } from './errors.js'
