import type { MessageTransport } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { Heartbeats } from './heartbeats.ts'
import { BEATS_MAX, type Beat, decodeMessage, decodePulse, LISTS_MAX, type Pulse, postPulse } from './messages.ts'

/** An owner "a" and a replica "b", whose messages arrive in order after each tick. */
class Pair {
  isReplicaOld = false
  isOwnerMember = true
  loses: (pulse: Pulse | undefined) => boolean = () => false
  readonly nodes = { a: this.open('a'), b: this.open('b') }
  readonly #queue: (readonly ['a' | 'b', Uint8Array])[] = []
  #heard: string[] = []

  open(self: 'a' | 'b'): Heartbeats {
    const transport = { send: (to: 'a' | 'b', _: string, bytes: Uint8Array) => this.#queue.push([to, new Uint8Array(bytes)]) }
    const isMember = (): boolean => self === 'a' || this.isOwnerMember
    return new Heartbeats({ transport: transport as unknown as MessageTransport, isMember, deliver: (_, beat) => this.#hear(self, beat) })
  }

  /** Sends a heartbeat for each workload. @returns those that were answered, and what went over the network. */
  tick(workloads: readonly string[]): { readonly answered: readonly string[]; readonly messages: number; readonly bytes: number } {
    this.nodes.a.gather('owner', () =>
      workloads.forEach((workload) => this.nodes.a.send('b', { workload, epoch: 1, link: 2 }, 'heartbeat')),
    )
    this.#heard = []
    for (const [to, bytes] of this.#queue) {
      const pulse = decodePulse(bytes)
      const message = decodeMessage(bytes)
      if (message !== undefined) this.#hear(to, message as Beat)
      else if (pulse !== undefined && !this.loses(pulse) && !this.isReplicaOld) this.nodes[to].receive(to === 'a' ? 'b' : 'a', pulse)
    }
    const sent = this.#queue.splice(0)
    return {
      answered: [...new Set(this.#heard)].sort(),
      messages: sent.length,
      bytes: sent.reduce((sum, [, { length }]) => sum + length, 0),
    }
  }

  #hear(at: 'a' | 'b', beat: Beat): void {
    expect(beat).toMatchObject({ kind: at === 'a' ? 'alive' : 'heartbeat', epoch: 1, link: 2 })
    if (at === 'a') this.#heard.push(beat.workload)
    else this.nodes.b.send('a', beat, 'alive')
  }
}

const names = (length: number): string[] => Array.from({ length }, (_, index) => `w${index}`).sort()

test('the heartbeats of many workloads become one short message each way, and each change of them arrives at once', () => {
  const pair = new Pair()
  const all = names(130)
  for (const workloads of [all, all, all, all.slice(1), all, all.slice(0, 3), all]) expect(pair.tick(workloads).answered).toEqual(workloads)
  const { bytes, messages } = pair.tick(all)
  expect(messages).toBe(2)
  expect(bytes).toBeLessThan(50)
})

test.each(['an older keeper', 'an owner that is no member'])('%s gets or sends each heartbeat by itself', (who) => {
  const pair = Object.assign(new Pair(), { isReplicaOld: who === 'an older keeper', isOwnerMember: who === 'an older keeper' })
  for (let round = 0; round < 3; round++) expect(pair.tick(names(5))).toMatchObject({ answered: names(5), messages: 11 })
})

test('a list that was lost or forgotten is sent again, once for each pulse', () => {
  const pair = new Pair()
  const all = names(3)
  pair.tick(all)
  pair.loses = (pulse) => pulse?.kind === 'list'
  expect(pair.tick(all)).toMatchObject({ answered: [], messages: 6 })
  pair.loses = () => false
  expect(pair.tick(all).answered).toEqual(all)
  pair.nodes.b = pair.open('b')
  expect(pair.tick(all).answered).toEqual(all)
  pair.nodes.a.forget('b')
  pair.isReplicaOld = true
  expect(pair.tick(all).answered).toEqual(all)
})

test('a list has the documented bytes, and one that is cut, too long or no list of beats is ignored', () => {
  const bytesOf = (pulse: Pulse): Uint8Array => {
    let sent = new Uint8Array(0)
    const send = (_to: string, _channel: string, bytes: Uint8Array) => (sent = new Uint8Array(bytes))
    postPulse({ send } as unknown as MessageTransport, 'b', pulse)
    return sent
  }
  const beat = { kind: 'alive', workload: 'w', epoch: 3, link: 2 } as const
  const list = (length: number) => bytesOf({ kind: 'list', side: 'replica', token: 9, beats: Array.from({ length }, () => beat) })
  const pulse = (length: number) => bytesOf({ kind: 'pulse', side: 'owner', tokens: Array.from({ length }, () => 1) })
  expect([...list(1)]).toEqual([17, 1, 9, 1, 6, 0, 1, 0x77, 3, 2])
  for (const at of list(1).keys()) expect(decodePulse(list(1).subarray(0, at))).toBeUndefined()
  const tried = [
    list(BEATS_MAX),
    pulse(LISTS_MAX),
    list(BEATS_MAX + 1),
    pulse(LISTS_MAX + 1),
    list(1).with(4, 2),
    Uint8Array.of(...list(1), 0),
  ]
  expect(tried.map((bytes) => decodePulse(bytes)?.kind)).toEqual(['list', 'pulse', undefined, undefined, undefined, undefined])
})
