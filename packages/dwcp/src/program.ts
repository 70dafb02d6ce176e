// The builder of classes. It is a package of its own, which only those need who import this entry.
export {
  type BuildOptions,
  buildProgram,
  effects,
  Feed,
  type FeedOptions,
  type Feeds,
  isProgramSource,
  type Methods,
  ProgramError,
  type ProgramErrorCode,
  program,
  type RemoteFunctions,
} from '@dwcp/program'
