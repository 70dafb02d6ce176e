import { patientClock, sleep } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import { amstError } from '../errors.js'
import type { Stream } from '../streams/stream.js'

const READ_MS = 250
const ANSWER_MS = 3000

/**
 * Finds the streams that a sleep or a new address of this host has broken, without waiting for the idle timeout. All are pinged. Those
 * across a NAT are given up if their address is gone, or if nothing answers within three seconds. An acknowledgement of TCP counts as an
 * answer, so a peer that is only busy keeps its streams. Other streams get the usual time, since they outlast a short outage.
 *
 * @param lostHosts - The addresses that this host has just lost.
 */
export async function checkPaths(
  streams: readonly Stream[],
  lostHosts: readonly string[],
  { clock, giveUp }: { readonly clock: Clock; readonly giveUp: (stream: Stream, reason: Error) => void },
): Promise<void> {
  for (const stream of streams) {
    if (stream.hostBehindNat !== undefined && lostHosts.includes(stream.hostBehindNat))
      giveUp(stream, amstError('ERR_AMST_PEER_LOST', `this host has lost its address ${stream.hostBehindNat}`, { retryable: true }))
  }
  // What had arrived before the sleep is read first, because it proves nothing.
  await sleep(clock, READ_MS)
  // A relay's acknowledgements cannot be seen here. The session with that relay is checked instead.
  const doubted = streams.filter(({ hostBehindNat, isRelayed }) => hostBehindNat !== undefined && !isRelayed)
  const before = new Map(doubted.map((stream) => [stream, stream.signsOfLife]))
  for (const stream of streams) stream.probe()
  await sleep(patientClock(clock), ANSWER_MS)
  for (const [stream, signs] of before) {
    if (stream.signsOfLife === signs)
      giveUp(stream, amstError('ERR_AMST_TIMEOUT', 'nothing has arrived since this host woke or changed its network', { retryable: true }))
  }
}
