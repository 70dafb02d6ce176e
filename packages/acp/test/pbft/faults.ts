import type { World } from '@dwcp/sim'
import type { MemberNode, Wire } from './member.ts'
import type { Written } from './storage.ts'

export type PbftWorld = World<Wire, Written, object>

/** Losing all messages of these kinds leaves batches half agreed when the view changes. */
const MUTED_KINDS = [
  ['commit'],
  ['commit', 'decided'],
  ['prepare'],
  ['pre-prepare'],
  ['commit', 'new-view'],
  ['checkpoint', 'stable'],
  ['commit', 'view-change'],
  ['accept'],
  ['accept', 'prepare', 'decided'],
]

/** The faults that are aimed at PBFT, beside the weather of the simulator. */
export class Faults {
  /** The member whose disk was lost or damaged. */
  damaged: { readonly id: string; readonly hasFirstState: boolean } | undefined
  #muted: { readonly kinds: readonly string[]; readonly receivers: readonly string[] } | undefined
  #absent: string | undefined
  #hasCeased = false
  readonly #world: PbftWorld

  constructor(world: PbftWorld) {
    this.#world = world
  }

  isLost(from: string, to: string, wire: Wire): boolean {
    if (from === this.#absent || to === this.#absent) return true
    return 'kind' in wire && this.#muted !== undefined && this.#muted.kinds.includes(wire.kind) && this.#muted.receivers.includes(to)
  }

  mute(kinds: readonly string[], receivers: readonly string[]): void {
    this.#muted = { kinds, receivers }
  }

  /** From time to time, some kinds of messages do not reach most members. */
  muteAtRandom(members: readonly string[], timeoutMs: number): void {
    const { random } = this.#world
    this.#later(3 * timeoutMs * random.unit(), () => {
      this.mute(
        random.pick(MUTED_KINDS) ?? [],
        members.filter(() => random.chance(0.8)),
      )
      this.#later(3 * timeoutMs * random.unit(), () => {
        this.#muted = undefined
        this.muteAtRandom(members, timeoutMs)
      })
    })
  }

  /** Cuts a member off for so long that it may need a snapshot. */
  isolate(member: string, fromMs: number, forMs: number): void {
    this.#later(fromMs, () => (this.#absent = member))
    this.#later(fromMs + forMs, () => (this.#absent = undefined))
  }

  damage(node: MemberNode, afterMs: number): void {
    this.#later(afterMs, () => {
      const { random } = this.#world
      const isLost = random.chance(0.4)
      this.damaged = { id: node.id, hasFirstState: !isLost && random.chance(0.5) }
      node.crash()
      if (isLost) node.disk.replace()
      else for (let left = 1 + random.below(20); left > 0; left -= 1) node.disk.corrupt()
      node.start()
    })
  }

  cease(): void {
    this.#hasCeased = true
    this.#muted = undefined
    this.#absent = undefined
  }

  #later(delayMs: number, strike: () => unknown): void {
    this.#world.after(delayMs, () => this.#hasCeased || strike())
  }
}
