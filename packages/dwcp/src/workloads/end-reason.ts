import { encodeEnding, type HostedEnd } from '@dwcp/interface/internal'

/** The text that ownership stores for the way in which a run has ended. */
export function reasonFor(end: HostedEnd): string {
  if (end.kind === 'failed') return encodeEnding('failed', end.error.message)
  return end.kind === 'exited' ? encodeEnding('exited', end.reason) : encodeEnding('ordered', end.kind)
}
