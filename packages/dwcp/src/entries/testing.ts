// Runs a class in a test, in the real engine and without a node. It needs the builder, `@dwcp/program`.
export { testProgram } from '../testing/test-program.js'
export type {
  ConnectOptions,
  FeedNames,
  StandInContext,
  TestLogLine,
  TestProgram,
  TestProgramOptions,
  TestSession,
} from '../testing/test-types.js'
