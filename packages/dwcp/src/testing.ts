// Runs a class in a test, in the real engine and without a node. It needs the builder, `@dwcp/program`.
export { testProgram } from './testing/test-program.js'
export type { FeedNames, StandInContext, TestLogLine, TestProgram, TestProgramOptions } from './testing/test-types.js'
