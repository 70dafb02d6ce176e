// The heartbeats of all workloads between two nodes, as one message: docs/internals/wire/keepers.md.
import { randomInt } from 'node:crypto'
import type { MessageTransport, NodeId } from '@dwcp/interface'
import { BEATS_MAX, type Beat, LISTS_MAX, type LinkId, type Pulse, post, postPulse, type Side } from './messages.js'

/** Beats that the peer stores under a token. The beats of a token never change. */
interface List {
  readonly token: number
  readonly beats: readonly Beat[]
}

interface PulseState {
  sent: readonly List[]
  /** Whether lists may be sent again. That is done once for each pulse, so two nodes cannot keep each other busy. */
  mayRepeat: boolean
  readonly received: Map<number, readonly Beat[]>
}

interface HeartbeatsOptions {
  readonly transport: MessageTransport
  /** Only the lists of members are stored. */
  readonly isMember: (node: NodeId) => boolean
  readonly deliver: (from: NodeId, beat: Beat) => void
}

/**
 * Sends and receives heartbeats and their answers. A peer is sent the list of them when that changes, and otherwise only a pulse that names
 * the list. A peer that has sent no pulse may be of an older version, and gets each heartbeat by itself.
 */
export class Heartbeats {
  readonly #options: HeartbeatsOptions
  readonly #peers = new Map<NodeId, Record<Side, PulseState>>()
  #gathered: Map<NodeId, Beat[]> | undefined
  /** A later process does not use the tokens of this one. */
  #lastToken = randomInt(2 ** 40)

  constructor(options: HeartbeatsOptions) {
    this.#options = options
  }

  /** Outside of {@link Heartbeats.gather}, it is sent at once. */
  send(to: NodeId, { epoch, link, workload }: LinkId, kind: Beat['kind']): void {
    const beat = { workload, epoch, link, kind }
    const beats = this.#gathered?.get(to) ?? []
    this.#gathered?.set(to, beats)
    if (this.#gathered !== undefined && this.#peers.has(to) && beats.length < BEATS_MAX * LISTS_MAX) beats.push(beat)
    else post(this.#options.transport, to, beat, beat)
  }

  /** Makes one pulse for each peer of all that `run` sends. */
  gather(side: Side, run: () => void): void {
    const gathered = new Map<NodeId, Beat[]>()
    this.#gathered = gathered
    try {
      run()
    } finally {
      this.#gathered = undefined
    }
    for (const [to, beats] of gathered) this.#flush(to, side, beats)
  }

  receive(from: NodeId, pulse: Pulse): void {
    const { deliver, isMember, transport } = this.#options
    const isNew = !this.#peers.has(from)
    if (isNew && isMember(from)) this.#peers.set(from, { owner: newPulseState(), replica: newPulseState() })
    const { side } = pulse
    const state = this.#peers.get(from)?.[side]
    if (state === undefined) return
    if (pulse.kind === 'list') return void (state.received.size < 2 * LISTS_MAX && state.received.set(pulse.token, pulse.beats))
    const tokens = new Set(pulse.tokens)
    if (pulse.kind === 'missing') {
      const lost = state.mayRepeat ? state.sent.filter(({ token }) => tokens.has(token)) : []
      state.mayRepeat &&= lost.length === 0
      return void (lost.length > 0 && this.#post(from, side, lost, state.sent))
    }
    for (const token of state.received.keys()) if (!tokens.has(token)) state.received.delete(token)
    const missing = [...tokens].filter((token) => !state.received.has(token))
    if (missing.length > 0) postPulse(transport, from, { kind: 'missing', side, tokens: missing })
    const deliverAll = (): void => state.received.forEach((beats) => beats.forEach((beat) => deliver(from, beat)))
    if (side === 'replica') return deliverAll()
    this.gather('replica', () => {
      // An owner that offers pulses learns from this answer that they are understood.
      if (tokens.size === 0) this.#gathered?.set(from, [])
      deliverAll()
    })
  }

  /** Call this when the connection to a peer has ended. Its next process may be of another version. */
  forget(node: NodeId): void {
    this.#peers.delete(node)
  }

  #flush(to: NodeId, side: Side, beats: readonly Beat[]): void {
    const state = this.#peers.get(to)?.[side] ?? newPulseState()
    const previous = state.sent
    state.sent = Array.from({ length: Math.ceil(beats.length / BEATS_MAX) }, (_, place) => {
      const list = previous[place]
      const part = beats.slice(place * BEATS_MAX, (place + 1) * BEATS_MAX)
      return list !== undefined && areEqual(list.beats, part) ? list : { token: ++this.#lastToken, beats: part }
    })
    state.mayRepeat = true
    const changed = state.sent.filter((list, place) => list !== previous[place])
    this.#post(to, side, changed, state.sent)
  }

  #post(to: NodeId, side: Side, lists: readonly List[], all: readonly List[]): void {
    const { transport } = this.#options
    for (const list of lists) postPulse(transport, to, { kind: 'list', side, ...list })
    postPulse(transport, to, { kind: 'pulse', side, tokens: all.map(({ token }) => token) })
  }
}

const newPulseState = (): PulseState => ({ sent: [], mayRepeat: false, received: new Map() })

const areEqual = (one: readonly Beat[], other: readonly Beat[]): boolean =>
  one.length === other.length &&
  one.every(({ epoch, kind, link, workload }, at) => {
    const beat = other[at]
    return beat?.workload === workload && beat.epoch === epoch && beat.link === link && beat.kind === kind
  })
