import type { GroupStatus } from '@dwcp/acp'
import { silentLogger } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { handOverLead } from './hand-over-lead.ts'

/** Runs a leader for a minute, during which no voter takes over. @returns to whom it has offered the lead, and in which second. */
async function offersOf(isHidden: boolean, more: Partial<GroupStatus> = {}): Promise<readonly string[]> {
  const clock = new ManualClock(0)
  const closing = new AbortController()
  onTestFinished(() => closing.abort())
  const offers: string[] = []
  const members = { incoming: ['self', 'hidden', 'new', 'p', 'q'], outgoing: [], learners: ['learner'] }
  const group = {
    id: 'self',
    status: () => ({ role: 'leader', protocol: 'raft', members, newcomers: ['new'], ...more }) as GroupStatus,
    async transferLeadership(to: string) {
      offers.push(`${to} ${clock.nowMs() / 1000}`)
      throw new Error('it did not take over in time')
    },
  }
  const canLead = (id: string): boolean => id !== 'hidden'
  void handOverLead({
    group,
    whyNotLead: () => (isHidden ? 'is hidden' : undefined),
    canLead,
    clock,
    logger: silentLogger,
    signal: closing.signal,
  })
  await clock.advance(60_000)
  return offers
}

test('a hidden leader offers the lead to each fit voter in turn, ever more seldom', async () => {
  expect(await offersOf(true)).toEqual(['p 1', 'q 7', 'p 18', 'q 39'])
})

test('a leader that is not hidden, a follower and a primary offer nothing', async () => {
  expect([await offersOf(false), await offersOf(true, { role: 'follower' }), await offersOf(true, { protocol: 'pbft' })]).toEqual([
    [],
    [],
    [],
  ])
})
