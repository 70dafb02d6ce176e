// The entry `@dwcp/acp/internal/swim` adds what only the repository uses. It promises nothing.

export { MEMBERSHIP_CHANNEL } from './membership/start-membership.js'
export * from './swim.js'
