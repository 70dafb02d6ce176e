import { isDwcpError } from '@dwcp/interface'
import type { KnownNodes } from './known-nodes.js'

/** Clusters that name each other must not keep a request going round. */
const MAX_REDIRECTS = 8

/** The cluster in which a client looks for one workload. That is the client's own, until it says that it has handed the workload over. */
export class ClusterRoute {
  nodes: KnownNodes
  readonly #own: KnownNodes
  readonly #others: ReadonlyMap<unknown, KnownNodes>
  /** Both count from the last answer on. */
  #redirects = 0
  #hasReturned = false

  constructor(own: KnownNodes, others: ReadonlyMap<string, KnownNodes>) {
    this.nodes = own
    this.#own = own
    this.#others = others
  }

  /**
   * Goes on to the cluster that an error names. The client does not know the name of its own, so it tries that once for an unknown name.
   *
   * @returns false if the error is final. Later requests then begin in the client's own cluster again.
   */
  follow(error: unknown): boolean {
    const next = isDwcpError(error, 'ERR_CORE_HANDED_OVER') ? (this.#others.get(error.details['cluster']) ?? this.#own) : this.nodes
    const isFinal = next === this.nodes || (next === this.#own && this.#hasReturned) || ++this.#redirects > MAX_REDIRECTS
    this.nodes = isFinal ? this.#own : next
    if (isFinal) this.settle()
    else this.#hasReturned ||= next === this.#own
    return !isFinal
  }

  /** Call this when the search is over. */
  settle(): void {
    this.#redirects = 0
    this.#hasReturned = false
  }
}
