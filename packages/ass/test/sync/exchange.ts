import { hash } from 'node:crypto'
import { type Item, KeyedSet } from '../../src/reconcile/keyed-set.js'
import { type Answer, answerQuery, type Query } from '../../src/reconcile/queries.js'
import { type Difference, reconcile } from '../../src/reconcile/reconcile.js'
import { type Message, MessageCodec } from '../../src/sync/messages.js'

export const numberedItems = (count: number, from = 0): Item[] => Array.from({ length: count }, (_, at) => hash('sha256', `${from + at}`))

/** Reconciles two sets through the real messages, and counts their bytes in both directions. `alter` lets the peer lie. */
export function exchange(
  ours: readonly Item[],
  theirs: readonly Item[],
  seed: Uint8Array,
  alter: (answer: Answer, query: Query) => Answer = (answer) => answer,
): { difference: Difference | undefined; bytes: number; roundTrips: number } {
  const codec = new MessageCodec('fleet')
  let bytes = 0
  let roundTrips = 0
  const carry = <Sent extends Message>(message: Sent): Sent => {
    const encoded = codec.encode(message)
    bytes += encoded.length
    return codec.decode(encoded) as Sent
  }
  const peer = new KeyedSet(theirs, seed)
  const session = reconcile(ours, seed)
  let step = session.next()
  for (; step.done !== true; roundTrips++) {
    const { query } = carry({ kind: 'query', id: roundTrips, seed, query: step.value })
    step = session.next(carry({ kind: 'answer', id: roundTrips, answer: alter(answerQuery(peer, query), query) }).answer)
  }
  return { difference: step.value, bytes, roundTrips }
}
