/**
 * Whether a member's votes and acknowledgements count. It is part of what a member keeps on disk.
 *
 * Raft assumes that a member with an empty disk has never voted or acknowledged anything. A member that lost its disk has, and if a
 * majority counts on it twice, committed entries can be lost. So a member with an empty or damaged disk draws a recovery number and sends
 * it with all its votes and acknowledgements. These count for nothing until the member has stored an entry that admits it, and knows that
 * it is committed. That entry is newer than the loss, and a majority has it without the member. A candidate that still counts on the
 * member's lost votes or entries lacks it, so that majority does not elect it (docs/internals/consensus.md has the proof).
 *
 * A new group begins only when all of its voters agree, not a majority. If the group had begun before, one of them would object.
 */
export interface VotingStatus {
  /** A random number, drawn when the member found its disk empty or damaged. It is kept until the group has admitted the member. */
  readonly recoveryNumber?: number | undefined
  /** Shared by the members that began the group together. Their votes count for each other from the start. */
  readonly bootstrapId?: number | undefined
}

/** The bootstrap id of a member with a damaged disk. It may have helped to begin a group, so it must not help to begin another one. */
export const UNKNOWN_BOOTSTRAP_ID = 0

/** The number that a member sends with its votes and acknowledgements. Undefined once it is admitted. */
export const admissionNumberOf = ({ bootstrapId, recoveryNumber }: VotingStatus): number | undefined =>
  recoveryNumber === undefined
    ? undefined
    : bootstrapId === undefined || bootstrapId === UNKNOWN_BOOTSTRAP_ID
      ? recoveryNumber
      : bootstrapId

/** Whether a member with this bootstrap id counts the votes and acknowledgements that come with this admission number. */
export const countsAsVote = (admissionNumber: number | undefined, bootstrapId: number | undefined): boolean =>
  admissionNumber === undefined || admissionNumber === bootstrapId

const NUMBERS = 2 ** 48

/** Computes the id from the recovery numbers of all first voters. A voter that loses its disk draws another one, which changes the id. */
export const bootstrapIdOf = (newcomers: readonly number[]): number =>
  newcomers.reduce((sum, recoveryNumber) => (sum + recoveryNumber) % NUMBERS, 0)

/**
 * The first term of a group is a random number below this one. So entries of groups that were begun separately differ in their terms. A
 * safe integer has room for some thousand such steps.
 */
export const FIRST_TERM_RANGE: number = 2 ** 40
