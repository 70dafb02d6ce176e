export type { Member, MemberProfile, Membership, MembershipOptions, MembershipProblem } from './membership/membership.js'
export { MEMBERSHIP_CHANNEL, startMembership } from './membership/start-membership.js'
export { SWIM_DEFAULTS, type SwimTuning } from './swim/tuning.js'
