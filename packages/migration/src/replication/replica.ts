import { HEARTBEAT_MS, invariant, LATE_MS } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { RemoteDisk } from './remote-disk.js'

const LONGEST_RETRY_MS = 8_000

/**
 * What a node is to the owner of a workload. It rises step by step, and each step includes those before it.
 * - `candidate`: no answer waits for it. It may be catching up, or have failed at that.
 * - `awaited`: it has caught up, and answers wait for it.
 * - `proposed`: it was named to the group, which may or may not have recorded that.
 * - `confirmed`: the group has recorded it.
 *
 * In the last two it is *listed*: it may take over. So answers wait for it whatever becomes of its link, until the group has dropped it.
 */
type Standing = 'candidate' | 'awaited' | 'proposed' | 'confirmed'

/** The owner's record of one other node that has, or is to get, a copy of its workload. */
export class Replica {
  readonly node: NodeId
  /** When the node has last answered in this epoch. */
  heardMs: number
  /** The replica that this one is to replace. That one is dropped as soon as this one has caught up. */
  replaces: NodeId | undefined
  #standing: Standing
  #link: RemoteDisk | undefined
  #failure: { readonly count: number; readonly retryAtMs: number; readonly reason: string } | undefined

  constructor(node: NodeId, standing: 'candidate' | 'confirmed', nowMs: number) {
    this.node = node
    this.#standing = standing
    this.heardMs = nowMs
  }

  get standing(): Standing {
    return this.#standing
  }

  get isListed(): boolean {
    return this.#standing === 'proposed' || this.#standing === 'confirmed'
  }

  /** The link to the node. It is absent after a failure, until the next attempt. */
  get link(): RemoteDisk | undefined {
    return this.#link
  }

  /** Whether its last link has failed, and it has not caught up since. */
  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /** How often it has failed in a row, since it last connected. */
  get failures(): number {
    return this.#failure?.count ?? 0
  }

  /** Why it does not count as a copy now. */
  get fault(): string | undefined {
    return this.#failure?.reason ?? (this.#link?.isSilent ? 'it is silent' : undefined)
  }

  mayLink(nowMs: number): boolean {
    return this.#link === undefined && (this.#failure?.retryAtMs ?? 0) <= nowMs
  }

  linked(link: RemoteDisk): void {
    this.#link = link
  }

  caughtUp(): void {
    this.#failure = undefined
    if (this.#standing === 'candidate') this.#standing = 'awaited'
  }

  proposed(): void {
    invariant(this.#standing !== 'candidate', 'a node is named to the group as a keeper only when answers wait for it')
    if (this.#standing === 'awaited') this.#standing = 'proposed'
  }

  /** Call this for each listed replica when the group has confirmed a list. */
  decided(isInList: boolean): void {
    this.#standing = isInList ? 'confirmed' : 'awaited'
    this.replaces = undefined
  }

  /** Call this before answers stop waiting for it. */
  dismissed(): void {
    invariant(!this.isListed, 'answers wait for each node that the group may take for a keeper')
    this.#standing = 'candidate'
    this.#link = undefined
    this.replaces = undefined
  }

  failed(reason: string, nowMs: number): void {
    const delayMs = Math.min(HEARTBEAT_MS * 2 ** this.failures, this.isListed ? LATE_MS : LONGEST_RETRY_MS)
    this.#failure = { count: this.failures + 1, retryAtMs: nowMs + delayMs, reason }
    this.#link = undefined
    this.replaces = undefined
  }

  /** Call this when the node has connected anew, so that it is tried at once. */
  reconnected(): void {
    this.#failure &&= { ...this.#failure, count: 0, retryAtMs: 0 }
  }
}
