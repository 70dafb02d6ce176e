import { checkFunction, checkObject, checkPositive, checkString, Listeners, reportThrown } from '@dwcp/base'
import { type Clock, type Evidence, type EvidenceSink, type NodeId, silentLogger, systemClock } from '@dwcp/interface'

/** Options of {@link createReputation}. */
export interface ReputationOptions {
  /** After this time a suspicion weighs half as much. @defaultValue 10 minutes */
  readonly halfLifeMs?: number
  /** Of how many nodes suspicions are kept. The one that was suspected longest ago makes room. @defaultValue 10,000 */
  readonly suspectsMax?: number
  readonly clock?: Clock
}

/** What this node thinks of others. Suspicions stay local and fade. Only a proof excludes a node, and it does not fade. */
export interface Reputation extends EvidenceSink {
  /** Excludes the accused. The caller must have verified the proof, since only its protocol knows what a contradiction is. */
  report(evidence: Evidence): void
  /**
   * Notes something that proves nothing, such as a timeout or unreadable bytes.
   * @param weight - A total of 10 halves the score. The default is 1.
   * @throws RangeError for a weight that is not positive.
   */
  suspect(node: NodeId, weight?: number): void
  /** Gives 1 for a node against which nothing is known, less for a suspected one, and 0 only for an excluded one. */
  score(node: NodeId): number
  isExcluded(node: NodeId): boolean
  /** Gives the first proof against each excluded node. */
  evidence(): readonly Evidence[]
  /** Calls `listener` once for each node that is excluded from now on. */
  onExcluded(listener: (evidence: Evidence) => void): Disposable
}

const HALVING_WEIGHT = 10
/** The cap lets even the most suspected node recover within ten half-lives. */
const WEIGHT_MAX = 1000
const UNLIMITED = { max: Number.POSITIVE_INFINITY }

/**
 * Creates a reputation that is kept in memory.
 * @throws RangeError for an option that is not positive.
 * @public
 */
export function createReputation(options: ReputationOptions = {}): Reputation {
  checkObject('options', options)
  const { halfLifeMs = 600_000, suspectsMax = 10_000, clock = systemClock } = options
  checkPositive('halfLifeMs', halfLifeMs, UNLIMITED)
  checkPositive('suspectsMax', suspectsMax, UNLIMITED)
  checkObject('clock', clock, 'monotonicMs')
  const suspicions = new Map<NodeId, { readonly weight: number; readonly atMs: number }>()
  const proofs = new Map<NodeId, Evidence>()
  const listeners = new Listeners<[Evidence]>((error) => reportThrown(silentLogger, { error }, 'a listener for excluded nodes has thrown'))
  const weightOf = (node: NodeId): number => {
    const last = suspicions.get(node)
    return last ? last.weight * 0.5 ** ((clock.monotonicMs() - last.atMs) / halfLifeMs) : 0
  }
  return {
    report(evidence) {
      checkObject('evidence', evidence)
      checkString('evidence.accused', evidence.accused)
      if (proofs.has(evidence.accused)) return
      proofs.set(evidence.accused, evidence)
      listeners.emit(evidence)
    },
    suspect(node, weight = 1) {
      checkString('node', node)
      checkPositive('the weight', weight, UNLIMITED)
      const total = Math.min(WEIGHT_MAX, weightOf(node) + weight)
      suspicions.delete(node)
      suspicions.set(node, { weight: total, atMs: clock.monotonicMs() })
      if (suspicions.size > suspectsMax) suspicions.delete(suspicions.keys().next().value ?? node)
    },
    score: (node) => (proofs.has(node) ? 0 : HALVING_WEIGHT / (HALVING_WEIGHT + weightOf(node))),
    isExcluded: (node) => proofs.has(node),
    evidence: () => [...proofs.values()],
    onExcluded(listener) {
      checkFunction('listener', listener)
      return listeners.add(listener)
    },
  }
}
