export type { BundledProgram } from './commands/program-source.js'
export { runDemo } from './demo/demo.js'
export type {
  Conversation,
  DemoClass,
  DemoLink,
  DemoMigration,
  DemoNode,
  DemoOptions,
  DemoReport,
  DemoStep,
  DemoWorkload,
  Proof,
} from './demo/demo-options.js'
export type { CliErrorCode } from './errors.js'
export { parseBitRate, parseByteRate, parseBytes, parseDuration, parseRatio } from './terminal/units.js'
