export type { Member, MemberProfile, Membership, MembershipOptions, MembershipProblem } from './membership/membership.js'
export { startMembership } from './membership/start-membership.js'
export type { SwimTuning } from './swim/tuning.js'
