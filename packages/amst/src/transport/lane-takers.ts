import { registerOnce } from '@dwcp/base'
import type { Lanes, NodeId } from '@dwcp/interface'

type Take = (lanes: Lanes) => void

/** Those who wait for lanes. A peer gets no lanes that nobody waits for, and each name serves once. */
export class LaneTakers {
  readonly #waiting = new Map<string, { readonly take: Take; isClaimed: boolean }>()

  add(from: NodeId, name: string, take: Take): Disposable {
    return registerOnce(this.#waiting, keyOf(from, name), { take, isClaimed: false })
  }

  /** Returns what to call when the lanes are open. It closes them if their taker has stopped waiting by then. */
  claim(from: NodeId, name: string): Take | undefined {
    const key = keyOf(from, name)
    const taker = this.#waiting.get(key)
    if (taker === undefined || taker.isClaimed) return undefined
    taker.isClaimed = true
    return (lanes) => (this.#waiting.get(key) === taker ? taker.take(lanes) : lanes[Symbol.dispose]())
  }
}

const keyOf = (from: NodeId, name: string): string => JSON.stringify([from, name])
