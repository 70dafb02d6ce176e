import type { Call, History, KeyValueInput, KeyValueOutput, Program, SimNode } from '@dwcp/sim'
import type { Entry } from '../../src/raft/entry.ts'
import type { OnDisk, Wire } from './member-types.ts'

const TIMEOUT_MS = 2000
const KEYS = ['a', 'b', 'c']

/** Sends one request after the other, mostly to the leader, and records the outcomes. */
export class Client implements Program<Wire> {
  readonly #node: SimNode<Wire, Entry, OnDisk>
  readonly #members: readonly string[]
  readonly #history: History<KeyValueInput, KeyValueOutput>
  #number = 0
  #leader: string | undefined
  #call: Call<KeyValueOutput> | undefined
  #asked: KeyValueInput = { kind: 'get', key: 'a' }
  answered = 0
  /** The values of acknowledged writes. Each is unique. */
  readonly acknowledged: string[] = []

  constructor(node: SimNode<Wire, Entry, OnDisk>, members: readonly string[], history: History<KeyValueInput, KeyValueOutput>) {
    this.#node = node
    this.#members = members
    this.#history = history
  }

  tick(): void {
    if (this.#call) return
    const { random } = this.#node
    const key = random.pick(KEYS) ?? 'a'
    this.#number += 1
    const number = this.#number
    const value = `${this.#node.id}.${number}`
    const input: KeyValueInput = random.chance(0.4) ? { kind: 'get', key } : { kind: 'put', key, value }
    this.#asked = input
    this.#call = this.#history.call(`${this.#node.id}.${number}`, input)
    // Some requests go to other members, because an old leader may believe that it still leads.
    const to = (random.chance(0.7) && this.#leader) || (random.pick(this.#members) ?? '')
    this.#node.send(to, { kind: 'ask', number, input })
    this.#node.after(TIMEOUT_MS, () => {
      if (this.#number !== number || !this.#call) return
      // The outcome of the request stays unknown.
      this.#call = undefined
      this.#leader = undefined
    })
  }

  receive(_from: string, wire: Wire): void {
    if (wire.kind !== 'answer' || wire.number !== this.#number || !this.#call) return
    if (wire.isRefused) {
      this.#call.refused()
      this.#leader = wire.leader
    } else {
      this.#call.answered(wire.output)
      this.answered += 1
      if (this.#asked.kind === 'put') this.acknowledged.push(`${this.#asked.value}`)
    }
    this.#call = undefined
  }
}
