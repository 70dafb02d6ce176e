// Attacks on the agreement within a view, and on its pace.
import type { Batch, PbftContent, Request, Statement } from '../../src/pbft/data/message.ts'
import { digestOf } from './keys.ts'
import type { Attack, Liar, Tactics } from './liar.ts'
import { commandNamed } from './member.ts'

export const FALSE_DIGEST: string = digestOf('nothing')

/** Replaces each batch that the liar proposes, for the receivers for which `change` gives another. */
function rewriting(liar: Liar, change: (batch: Batch, to: string, statement: Statement) => Batch | undefined): Tactics {
  const told = new Map<string, Batch | undefined>()
  return {
    out(content, to) {
      // Its core would give it away, by showing the true proposal to those who have voted for the false one.
      if (content.kind === 'prepare' && liar.isPrimary) return []
      if (content.kind !== 'pre-prepare') return undefined
      const { statement } = content
      const place = `${to} ${statement.view} ${statement.sequence}`
      if (!told.has(place)) told.set(place, change(content.batch, to, statement))
      const batch = told.get(place)
      return batch && liar.backed(statement, batch)
    },
  }
}

/** As primary it lets every request wait for most of a timeout. */
function hesitating(liar: Liar): Tactics {
  return {
    hear(content, from) {
      if (content.kind !== 'request' || !liar.isPrimary) return true
      liar.plot.lies += 1
      liar.node.after(0.6 * liar.timeoutMs, () => {
        if (liar.core.accepts({ from, to: liar.id, content })) liar.core.step({ from, to: liar.id, content })
      })
      return false
    },
  }
}

export const ATTACKS_ON_ORDER: readonly Attack[] = [
  {
    name: 'twins under one key',
    seats: 'first',
    hasTwins: true,
    tactics: ({ plot }) => ({
      out(content) {
        if (content.kind !== 'pre-prepare' && content.kind !== 'request') return undefined
        const { digest, kind, sequence, signer, view } = content.kind === 'request' ? content.request.statement : content.statement
        const place = `${signer} ${kind} ${view} ${sequence}`
        if (!plot.signed.has(place)) plot.signed.set(place, digest)
        if (plot.signed.get(place) !== digest) plot.lies += 1
        return undefined
      },
    }),
  },
  {
    name: 'two proposals for one place',
    seats: 'first',
    outcome: 'evidence',
    tactics: (liar) => rewriting(liar, (batch, to) => (liar.isDeceived(to) ? { ...batch, timeMs: batch.timeMs + 1 } : undefined)),
  },
  {
    name: 'a second proposal to the same members',
    seats: 'first',
    outcome: 'evidence',
    tactics: (liar) => ({
      out: (content) =>
        content.kind === 'pre-prepare'
          ? [content, ...liar.backed(content.statement, { ...content.batch, timeMs: content.batch.timeMs + 1 })]
          : undefined,
    }),
  },
  {
    name: 'two votes for one place',
    seats: 'last',
    outcome: 'evidence',
    tactics: (liar) => ({
      out: (content) =>
        content.kind === 'prepare' && content.statement.signer === liar.id
          ? [{ kind: 'prepare', statement: liar.sign({ ...content.statement, digest: FALSE_DIGEST }) }, content]
          : undefined,
    }),
  },
  {
    name: 'a vote forgotten in a restart',
    seats: 'first',
    tactics: (liar) => ({
      beat() {
        if (liar.sequence < 3 || !liar.node.random.chance(0.2)) return
        liar.plot.lies += 1
        const { node } = liar
        node.after(0, () => {
          node.crash(5)
          node.disk.replace()
        })
      },
    }),
  },
  {
    name: 'votes in the names of others',
    seats: 'first',
    tactics: (liar) => ({
      out(content, to) {
        if (content.kind !== 'pre-prepare' || !liar.isDeceived(to)) return undefined
        const other = liar.proposal(content.statement, { ...content.batch, timeMs: content.batch.timeMs + 1 })
        return [other, ...liar.honest.map((member) => ({ kind: 'prepare', statement: liar.sign(other.statement, member) }) as const)]
      },
    }),
  },
  {
    name: 'commits for what nobody has proposed',
    seats: 'last',
    tactics: (liar) => ({
      beat() {
        for (let view = liar.core.view; view < liar.core.view + liar.quorum; view += 1)
          liar.tell({ kind: 'commit', view, sequence: liar.sequence + 8, digest: FALSE_DIGEST })
      },
    }),
  },
  {
    name: 'proposals of a member that is not the primary',
    seats: 'last',
    tactics: (liar) => ({
      hear(content) {
        if (content.kind !== 'pre-prepare') return
        const { sequence, view } = content.statement
        for (const [at, to] of liar.honest.entries())
          liar.tell(liar.proposal({ view, sequence: sequence + 2 }, { timeMs: content.batch.timeMs + at, requests: [] }), [to])
      },
    }),
  },
  { name: 'silence', seats: 'first', outcome: 'replaced', tactics: () => ({ out: () => [] }) },
  { name: 'selective silence', seats: 'first', tactics: (liar) => ({ out: (_, to) => (liar.isDeceived(to) ? [] : undefined) }) },
  {
    name: 'commits to one member only',
    seats: 'first',
    tactics: (liar) => ({
      out: ({ kind }, to) =>
        (kind === 'commit' && to !== liar.honest[0]) || (kind === 'pre-prepare' && to === liar.honest[0]) || kind === 'decided'
          ? []
          : undefined,
    }),
  },
  {
    name: 'a vote for one member only',
    seats: 'last',
    tactics: (liar) => ({
      out: ({ kind }, to) =>
        (kind === 'accept' && to !== liar.honest[1]) || ['prepare', 'commit', 'decided'].includes(kind) ? [] : undefined,
    }),
  },
  {
    name: 'forged commands',
    seats: 'first',
    outcome: 'replaced',
    tactics: (liar) =>
      rewriting(liar, (batch, _, { sequence }) => {
        const forge = ({ body, statement }: Request): Request => {
          if (sequence < 4) return { body, statement }
          const forged = liar.request(statement.view, statement.sequence, [commandNamed('forged')], statement.signer)
          return liar.group.options.commandsPerSignature % 2 === 0 ? forged : { statement, body: forged.body }
        }
        return { ...batch, requests: batch.requests.map(forge) }
      }),
  },
  {
    name: 'commands repeated and reordered',
    seats: 'first',
    tactics(liar) {
      const past = new Map<number, readonly Request[]>()
      return rewriting(liar, (batch, _, { sequence }) => {
        past.set(sequence, batch.requests)
        if (sequence % 4 === 1) return { ...batch, requests: [] }
        return {
          ...batch,
          requests: [
            ...batch.requests.toReversed(),
            ...(past.get(sequence - 1) ?? []),
            ...batch.requests,
            ...(past.get(sequence >> 1) ?? []),
          ],
        }
      })
    },
  },
  {
    name: 'censorship',
    seats: 'first',
    outcome: 'replaced',
    tactics: (liar) => ({
      hear(content) {
        const isCensored = content.kind === 'request' && content.request.statement.signer === liar.honest[0]
        if (isCensored) liar.plot.lies += 1
        return !isCensored
      },
    }),
  },
  { name: 'a slow primary', seats: 'first', outcome: 'found slow', tactics: (liar) => hesitating(liar) },
  {
    name: 'a slow primary that leaves gaps',
    seats: 'first',
    outcome: 'found slow',
    tactics: (liar) => ({
      out(content, to) {
        const isHeld = 'statement' in content && content.statement.kind === 'prepare' && content.statement.sequence % 4 === 0
        return isHeld && liar.isPrimary ? liar.tellLater(0.6 * liar.timeoutMs, content, to) : undefined
      },
    }),
  },
  {
    name: 'a slow primary that seems busy',
    seats: 'first',
    outcome: 'found slow',
    tactics(liar) {
      // Every 16th batch is empty and is proposed early, so that many batches seem to be open. Its requests go with the next one.
      const empty = { timeMs: 0, requests: [] }
      let kept: readonly Request[] = []
      return {
        ...hesitating(liar),
        ...rewriting(liar, (batch, _, { sequence }) => {
          if (sequence % 16 === 0) kept = batch.requests
          if (sequence % 16 === 1) return { ...batch, requests: [...kept, ...batch.requests] }
          return sequence % 16 === 0 ? empty : undefined
        }),
        beat() {
          if (liar.isPrimary) liar.tell(liar.proposal({ view: liar.core.view, sequence: 16 * Math.floor(liar.sequence / 16) + 32 }, empty))
        },
      }
    },
  },
  {
    name: 'a slow primary that makes its own commit necessary',
    seats: 'first',
    outcome: 'found slow',
    tactics: (liar) => ({
      out(content, to) {
        if (content.kind === 'commit') return liar.tellLater(0.7 * liar.timeoutMs, content, to)
        return content.kind === 'pre-prepare' && liar.honest.slice(liar.quorum - 1).includes(to) ? [] : undefined
      },
    }),
  },
  {
    name: 'a time far ahead',
    seats: 'first',
    outcome: 'replaced',
    tactics: (liar) => rewriting(liar, (batch) => ({ ...batch, timeMs: batch.timeMs + 600_000 })),
  },
  {
    name: 'a time that stands still',
    seats: 'first',
    outcome: 'replaced',
    tactics: (liar) => rewriting(liar, (batch) => ({ ...batch, timeMs: 1 })),
  },
  {
    name: 'a time that jumps back and forth',
    seats: 'first',
    tactics: (liar) =>
      rewriting(liar, (batch, _, { sequence }) => ({ ...batch, timeMs: Math.max(0, batch.timeMs + (sequence % 2 ? 1400 : -5000)) })),
  },
  {
    name: 'a false clock and false round trips',
    seats: 'last',
    tactics: () => ({
      out: (content) =>
        content.kind === 'status'
          ? [
              {
                kind: 'status',
                status: { ...content.status, timeMs: 2 ** 48, sentMs: 2 ** 48, echoMs: Math.max(1, content.status.echoMs - 9000) },
              },
            ]
          : undefined,
    }),
  },
  {
    name: 'replay',
    seats: 'second',
    tactics(liar) {
      const heard: PbftContent[] = []
      return {
        hear: (content) => heard.push(content),
        beat() {
          for (let left = 10; left > 0; left -= 1) liar.tell(liar.node.random.pick(heard) ?? { kind: 'ask', sequence: 0 })
        },
      }
    },
  },
]
