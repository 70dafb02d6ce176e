import { sleep } from '@dwcp/base'
import { type Clock, isDwcpError, type NodeId } from '@dwcp/interface'
import { quorumOf } from '../../pbft/data/configuration.js'
import type { EpochDriver } from '../epoch-driver.js'
import type { Introductions } from '../pbft/introductions.js'
import { checkPbftMembers, configurationOf } from '../pbft/protocol-choice.js'
import { groupError } from '../state/group-errors.js'

/** How many timeouts a member waits for a leader that takes the switch up. */
const LEADER_TIMEOUTS = 10

/**
 * Ends an epoch of Raft so that the next one runs PBFT. Every member is asked first, because one whose software lacks PBFT could not read
 * the seal. A member that does not lead asks the leader, which then asks all of them itself.
 *
 * @throws `ERR_ACP_PROTOCOL`, `ERR_ACP_NOT_LEADER`
 */
export async function sealForPbft(
  driver: EpochDriver,
  members: readonly NodeId[],
  environment: { readonly introductions: Introductions; readonly clock: Clock; readonly retryMs: number },
  signal: AbortSignal | undefined,
): Promise<void> {
  const { clock, introductions, retryMs } = environment
  const {
    epoch,
    members: { incoming, learners, outgoing },
  } = driver.status()
  const present = [...new Set([...incoming, ...outgoing, ...learners])]
  checkPbftMembers(members)
  const quorum = quorumOf(members.length)
  if (members.filter((member) => present.includes(member)).length < quorum)
    throw groupError(
      'ERR_ACP_PROTOCOL',
      `${quorum} of the ${members.length} members must have the history of the group: add fewer with the switch`,
    )
  const cards = await introductions.askAll([...new Set([...present, ...members])], signal)
  for (const endMs = clock.monotonicMs() + LEADER_TIMEOUTS * retryMs; !driver.isEnded;) {
    const { leader } = driver.status()
    try {
      if (leader === driver.id)
        return await driver.protocol.admin.seal(members, 'the group switches to PBFT', { pbft: configurationOf(members, cards), signal })
      if (leader !== undefined) introductions.askToSwitch(leader, epoch, members)
    } catch (error) {
      if (!isDwcpError(error) || !error.retryable) throw error
    }
    if (clock.monotonicMs() > endMs)
      throw groupError(
        'ERR_ACP_NOT_LEADER',
        'no leader has taken the switch up: check that a majority of the members reach each other, and try again',
      )
    await Promise.race([driver.ended, sleep(clock, retryMs / 4, signal)])
  }
}
