import { exponential, SeededRandom } from '@dwcp/sim'
import { HOLDERS_PER_RETRY, WANT_ATTEMPTS } from '../../../src/sync/gossip.js'
import { SYNC_DEFAULTS, viewSize } from '../../../src/sync/tuning.js'
import { SimFleet } from '../sim-fleet.js'

const NETWORK = { delayMs: exponential(50, 25), lossRatio: 0.2 }
/** A third of the nodes send nothing, and the others still take them for members. */
const isSilent = (node: number): boolean => node % 3 === 2

/** How long the real core takes until every node that is not silent has a write. */
export function simulatedSpreadMs(size: number, seed: number): number {
  const fleet = new SimFleet(size, { seed, network: NETWORK })
  for (const [node, { machine }] of fleet.members.entries()) if (isSilent(node)) machine.crash()
  // The pulls with which the nodes start would speed the write up.
  fleet.run(20_000)
  const startMs = fleet.world.nowMs
  fleet.members[0].write('k', 1)
  if (!fleet.reaches(() => fleet.members.every((member, node) => isSilent(node) || member.get('k') === 1)))
    throw new Error('The write has not reached every node')
  return fleet.world.nowMs - startMs
}

/** The same in a model that has the messages and the defaults of the core. Its anti-entropy only pulls, and repeats no request. */
export function modelledSpreadMs(size: number, seed: number): number {
  const { fanout, gossipMs, retryMs, antiEntropyMs } = SYNC_DEFAULTS
  const random = new SeededRandom(seed)
  // Each millisecond has a list of events.
  const events: (() => void)[][] = []
  let nowMs = 0
  const after = (delayMs: number, run: () => void): void => void (events[nowMs + Math.round(delayMs)] ??= []).push(run)
  const lacking = new Set(Array.from({ length: size }, (_, node) => node).filter((node) => !isSilent(node)))
  const holdersOf = new Map<number, number[]>()
  function send(to: number, arrive: () => void): void {
    if (!isSilent(to) && !random.chance(NETWORK.lossRatio)) after(NETWORK.delayMs(random), arrive)
  }
  function learn(node: number): void {
    if (lacking.delete(node)) gossip(node, viewSize(size - 1))
  }
  function gossip(node: number, untold: number): void {
    for (let told = 0; told < Math.min(fanout, untold); told++) {
      const peer = random.below(size)
      if (lacking.has(peer)) send(peer, () => holdersOf.get(peer)?.push(node) ?? want(peer, [node], 0))
    }
    if (untold > fanout) after(gossipMs, () => gossip(node, untold - fanout))
  }
  function want(node: number, holders: number[], attempt: number): void {
    if (attempt === WANT_ATTEMPTS || !lacking.has(node)) return void holdersOf.delete(node)
    holdersOf.set(node, holders)
    for (const holder of holders.slice(0, HOLDERS_PER_RETRY)) send(holder, () => send(node, () => learn(node)))
    after(retryMs, () => want(node, holders, attempt + 1))
  }
  function pull(node: number): void {
    if (!lacking.has(node)) return
    const peer = random.below(size)
    const roundTrips = (left: number): void => (left === 0 ? learn(node) : send(peer, () => send(node, () => roundTrips(left - 1))))
    if (!lacking.has(peer)) roundTrips(4)
    after(antiEntropyMs, () => pull(node))
  }
  for (const node of lacking) after(random.unit() * antiEntropyMs, () => pull(node))
  learn(0)
  for (const peer of Array.from({ length: fanout }, () => random.below(size))) send(peer, () => learn(peer))
  for (; lacking.size > 0; nowMs++) for (const run of events[nowMs] ?? []) run()
  return nowMs
}
