export { Feed, type FeedOptions } from './feed.js'
export type { ProgramErrorCode } from './messages/failure.js'
export { ProgramError } from './messages/program-error.js'
export { effects, type Feeds, type Methods, program, type RemoteFunctions } from './remote.js'
