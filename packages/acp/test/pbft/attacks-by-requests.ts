// Attacks that need no turn as primary: bad requests, floods, and attempts to have an honest primary blamed.
import { encodeProposal, encodeTakeOver } from '../../src/group/state/proposal.ts'
import type { Item, PbftContent } from '../../src/pbft/data/message.ts'
import { encodeItems, encodePbftMessage } from '../../src/wire/pbft-codec.ts'
import { FALSE_DIGEST } from './attacks-on-order.ts'
import type { Attack, Liar, Tactics } from './liar.ts'
import { commandNamed, MESSAGE_BYTES } from './member.ts'

/** The count of starts in made-up requests. The liar's core never gets there. */
const STARTS = 1000
const FLOOD = 900
const NOTHING = new Uint8Array(0)

const requestOf = (liar: Liar, sequence: number, items: readonly Item[] | Uint8Array = [], starts = STARTS): PbftContent => ({
  kind: 'request',
  request: liar.request(starts, sequence, items),
})

/** Calls `act` at each beat, with a count from 1. */
function counting(act: (count: number) => void): Tactics {
  let count = 0
  return {
    beat() {
      count += 1
      act(count)
    },
  }
}

/** Sends each of these bodies once. */
const submitting = (liar: Liar, bodies: readonly (readonly Item[] | Uint8Array)[]): Tactics =>
  counting((count) => {
    const body = bodies[count - 1]
    if (body) liar.tell(requestOf(liar, count, body))
  })

const sidesOf = (liar: Liar): { readonly primary: readonly string[]; readonly backups: readonly string[] } => {
  const primary = liar.primaryOf(liar.core.view)
  return { primary: [primary], backups: liar.honest.filter((member) => member !== primary) }
}

export const ATTACKS_BY_REQUESTS: readonly Attack[] = [
  {
    name: 'malformed requests',
    seats: 'last',
    tactics: (liar) =>
      submitting(liar, [
        Uint8Array.of(9, 9, 9),
        encodeItems([commandNamed('cut')]).subarray(0, 9),
        [{ kind: 'command', proposal: Uint8Array.of(0) }],
        [
          { kind: 'offer', machine: '', version: 7 },
          { kind: 'command', proposal: encodeTakeOver() },
        ],
        [
          { kind: 'offer', machine: 'unknown', version: 2 },
          { kind: 'command', proposal: encodeProposal({ partition: 'unknown', id: '', version: 1, sinceIndex: 0, command: NOTHING }) },
        ],
        // The name of this offer is no UTF-8. With replacement characters it would be too long for a snapshot.
        Buffer.concat([Uint8Array.of(1, 0x60, 0), Buffer.alloc(0x6000, 0xff), Buffer.alloc(4)]),
      ]),
  },
  {
    name: 'a request that fits into no proposal',
    seats: 'last',
    tactics: (liar) => submitting(liar, [new Uint8Array(MESSAGE_BYTES - 150)]),
  },
  {
    name: 'two requests under one number',
    seats: 'last',
    tactics: (liar) =>
      counting((count) => {
        for (const to of liar.honest) liar.tell(requestOf(liar, count, [commandNamed(`for ${to}`)]), [to])
      }),
  },
  {
    name: 'requests in the names of others',
    seats: 'last',
    tactics: (liar) =>
      counting((count) =>
        liar.tell({ kind: 'request', request: liar.request(STARTS, 1, [commandNamed('forged')], liar.honest[count % liar.honest.length]) }),
      ),
  },
  {
    name: 'orders that no operator has signed',
    seats: 'last',
    tactics(liar) {
      const { configuration } = liar.group.signatures
      const { signature } = liar.sign({ kind: 'request', view: 0, sequence: 0, digest: FALSE_DIGEST })
      const toRaft = { kind: 'order', next: { members: liar.members, pbft: undefined }, reason: '', signature: NOTHING } as const
      const toOwnKeys = { ...toRaft, next: { members: liar.members, pbft: { ...configuration, keys: liar.members.map(() => 'liar') } } }
      return submitting(liar, [[toRaft], [{ ...toRaft, signature }], [toOwnKeys, toOwnKeys, toOwnKeys]])
    },
  },
  {
    name: 'requests that the primary does not get',
    seats: 'last',
    tactics: (liar) => counting((count) => liar.tell(requestOf(liar, count), sidesOf(liar).backups)),
  },
  {
    name: 'a request that seems to have waited',
    seats: 'last',
    tactics: (liar) =>
      counting((count) => {
        const { backups, primary } = sidesOf(liar)
        const starts = STARTS + Math.floor(count / 20)
        if (count % 20 === 1) liar.tell(requestOf(liar, 1, [], starts))
        if (count % 20 === 2) liar.tell(requestOf(liar, 3, [], starts), backups)
        if (count % 20 === 19) liar.tell(requestOf(liar, 2, [], starts), primary)
      }),
  },
  {
    name: 'a full queue at the primary',
    seats: 'last',
    tactics: (liar) =>
      counting((count) => {
        const { backups, primary } = sidesOf(liar)
        if (count === 1) liar.tell(requestOf(liar, 1))
        if (count === 2) for (let at = 0; at < 520; at += 1) liar.tell(requestOf(liar, 10_000 + at), primary)
        if (count === 3) for (let at = 2; at < 200; at += 1) liar.tell(requestOf(liar, at), backups)
      }),
  },
  {
    name: 'a flood of requests with gaps',
    seats: 'last',
    tactics: (liar) =>
      counting((count) => {
        for (let at = 0; at < FLOOD && count === 2; at += 1) liar.tell(requestOf(liar, 1 + 2 * at), liar.honest.slice(0, 2))
      }),
  },
  {
    name: 'a flood of votes far ahead',
    seats: 'last',
    tactics: (liar) =>
      counting((count) => {
        const victim = liar.honest.slice(0, 1)
        for (let at = 1; at < FLOOD && count === 2; at += 1) {
          const place = { view: liar.core.view, sequence: 16 * at, digest: FALSE_DIGEST }
          liar.tell({ kind: 'commit', ...place }, victim)
          liar.tell({ kind: 'prepare', statement: liar.sign({ kind: 'prepare', ...place }) }, victim)
          liar.tell({ kind: 'checkpoint', statement: liar.sign({ kind: 'checkpoint', ...place, view: 0 }) }, victim)
        }
        if (count === 3) liar.tell({ kind: 'decided', sequence: 1, digests: Array.from({ length: FLOOD }, () => FALSE_DIGEST) })
      }),
  },
  {
    name: 'garbled messages',
    seats: 'second',
    tactics: (liar) => ({
      out(content, to) {
        const { random } = liar.node
        const bytes = encodePbftMessage(liar.group.signatures, content)
        bytes[random.below(bytes.length)] = random.below(256)
        liar.group.carry(liar.node, to, {
          kind: content.kind,
          bytes: random.chance(0.2) ? bytes.subarray(0, random.below(bytes.length)) : bytes,
        })
        return []
      },
    }),
  },
]
