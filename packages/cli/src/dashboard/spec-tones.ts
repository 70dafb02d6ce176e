/** The colours of the page: red, amber and green. */
export type Tone = 'gone' | 'suspect' | 'alive'

const BY_URGENCY: readonly Tone[] = ['gone', 'suspect', 'alive']
const BROKEN = ['lost', 'failed', 'blocked', 'disk failed', 'disk full', 'gone', 'unlinked', 'unreachable']
const WELL = [
  'running',
  'sleeping',
  'finished',
  'stopped',
  'ended',
  'handed over',
  'declared',
  'written',
  'passed',
  'linked',
  'alive',
  'drained',
]

/** The colour of the state of a spec or a workload. What waits or is under way is amber, and so is a state of a later version. */
export const toneOf = (state: string): Tone =>
  BROKEN.includes(state) || state.endsWith('halted') ? 'gone' : WELL.includes(state) ? 'alive' : 'suspect'

/** Whether a workload should answer and does not. One that is `degraded` still answers, and is only at risk. */
export const isDown = (status: string): boolean => ['lost', 'failed', 'blocked', 'unreachable'].includes(status)

/** Puts first what needs attention. */
export const byUrgency = (one: { readonly state: string }, other: { readonly state: string }): number =>
  BY_URGENCY.indexOf(toneOf(one.state)) - BY_URGENCY.indexOf(toneOf(other.state))
