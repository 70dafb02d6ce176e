// Attacks on view changes, checkpoints and catching up.
import { type Certificate, FIRST_CHECKPOINT, type Statement, type Status, type ViewChange } from '../../src/pbft/data/message.ts'
import { FALSE_DIGEST } from './attacks-on-order.ts'
import type { Attack, Liar, Tactics } from './liar.ts'
import { snapshotOf } from './storage.ts'

const NO_PROOFS = { stable: FIRST_CHECKPOINT, prepared: [], accepted: [] }

/** Answers the first honest view change for each view with its own, so that the next primary is likely to use that. */
function changing(liar: Liar, proofsFor: (change: ViewChange) => Partial<Omit<ViewChange, 'statement'>>): Tactics {
  let view = 0
  return {
    out: ({ kind }) => (kind === 'view-change' ? [] : undefined),
    hear(content) {
      if (content.kind !== 'view-change' || content.change.statement.view <= view) return
      view = content.change.statement.view
      liar.tell({ kind: 'view-change', change: liar.change(view, { ...NO_PROOFS, ...proofsFor(content.change) }) })
    },
  }
}

/** Replaces the view changes with which the liar begins a view, and then proposes other batches where the true ones have proofs. */
const beginning = (liar: Liar, replace: (changes: readonly ViewChange[], view: number, to: string) => readonly ViewChange[]): Tactics => ({
  out(content, to) {
    if (content.kind !== 'new-view' || content.newView.statement.signer !== liar.id) return undefined
    const { changes, statement } = content.newView
    const batch = { timeMs: Math.floor(liar.node.clock.monotonicMs()), requests: [] }
    const settled = new Set(changes.flatMap(({ prepared, stable }) => [stable, ...prepared].map(({ sequence }) => sequence)))
    const proposals = [...settled].map((sequence) => liar.proposal({ view: statement.view, sequence }, batch))
    return [liar.newView(statement.view, replace(changes, statement.view, to)), ...proposals]
  },
})

const boasting = (change: (status: Status) => Partial<Status>): Tactics => ({
  out: (content) =>
    content.kind === 'status' ? [{ kind: 'status', status: { ...content.status, ...change(content.status) } }] : undefined,
})

const nextCheckpoint = (liar: Liar): number => 16 * Math.ceil((liar.sequence + 1) / 16)

export const ATTACKS_ON_VIEWS: readonly Attack[] = [
  { name: 'proofs omitted from a view change', seats: 'last', needsFaults: true, tactics: (liar) => changing(liar, () => NO_PROOFS) },
  {
    name: 'forged proofs in a view change',
    seats: 'last',
    needsFaults: true,
    tactics: (liar) =>
      changing(liar, ({ prepared, stable, statement }) => ({
        stable,
        prepared: [...prepared.map(({ sequence }) => sequence), (prepared.at(-1) ?? stable).sequence + 1]
          .slice(-2)
          .map((sequence) => liar.forge({ kind: 'prepare', view: statement.view - 1, sequence, digest: FALSE_DIGEST })),
      })),
  },
  {
    name: 'outdated proofs in a view change',
    seats: 'last',
    needsFaults: true,
    tactics(liar) {
      const oldest = new Map<number, Certificate>()
      return changing(liar, ({ prepared, stable }) => {
        for (const one of prepared) if (!oldest.has(one.sequence)) oldest.set(one.sequence, one)
        return { stable, prepared: prepared.map((one) => oldest.get(one.sequence) ?? one) }
      })
    },
  },
  {
    name: 'false votes in a view change',
    seats: 'last',
    needsFaults: true,
    tactics: (liar) =>
      changing(liar, ({ accepted, stable, statement }) => ({
        stable,
        accepted: accepted.flatMap(({ sequence }) => {
          const vote = { view: statement.view - 1, sequence, digest: FALSE_DIGEST }
          return statement.view % 2 === 0 ? [vote] : liar.members.map(() => vote)
        }),
      })),
  },
  {
    name: 'a forged checkpoint in a view change',
    seats: 'last',
    needsFaults: true,
    tactics: (liar) =>
      changing(liar, () => ({
        stable: liar.forge({ kind: 'checkpoint', view: 0, sequence: nextCheckpoint(liar), digest: FALSE_DIGEST }),
        prepared: [],
      })),
  },
  {
    name: 'a new view without a quorum',
    seats: 'second',
    needsFaults: true,
    tactics: (liar) =>
      beginning(liar, (changes, view) =>
        changes.slice(0, liar.node.random.chance(0.5) ? 1 : undefined).map(() => liar.change(view, NO_PROOFS)),
      ),
  },
  {
    name: 'a new view with the proofs cut out',
    seats: 'second',
    needsFaults: true,
    tactics: (liar) => beginning(liar, (changes) => changes.map((change) => ({ ...change, ...NO_PROOFS }))),
  },
  {
    name: 'a new view with forged view changes',
    seats: 'second',
    needsFaults: true,
    tactics: (liar) => beginning(liar, (changes, view) => changes.map(({ statement }) => liar.change(view, NO_PROOFS, statement.signer))),
  },
  {
    name: 'two new views',
    seats: 'second',
    needsFaults: true,
    tactics: (liar) =>
      beginning(liar, (changes, view, to) =>
        changes.map((change) => (change.statement.signer === liar.id && liar.isDeceived(to) ? liar.change(view, NO_PROOFS) : change)),
      ),
  },
  {
    name: 'a new view from the view changes of an old one',
    seats: 'last',
    needsFaults: true,
    tactics(liar) {
      let old: readonly ViewChange[] | undefined
      return {
        hear: (content) => (old ??= content.kind === 'new-view' ? content.newView.changes : undefined),
        beat() {
          const { length } = liar.members
          if (old) liar.tell(liar.newView(length * (1 + Math.floor(liar.core.view / length)) + liar.members.indexOf(liar.id), old))
        },
      }
    },
  },
  {
    name: 'a new view that does not keep its word',
    seats: 'second',
    needsFaults: true,
    tactics: (liar) => beginning(liar, (changes) => changes),
  },
  {
    name: 'proposals in an old view',
    seats: 'first',
    tactics: (liar) => ({
      out: ({ kind }) => (kind === 'pre-prepare' && liar.sequence > 5 ? [] : undefined),
      hear(content) {
        if (content.kind !== 'pre-prepare') return
        const place = { view: liar.members.indexOf(liar.id), sequence: content.statement.sequence + 2 }
        for (const [at, to] of liar.honest.entries())
          for (const one of liar.backed(place, { timeMs: content.batch.timeMs + at, requests: [] })) liar.tell(one, [to])
      },
    }),
  },
  {
    name: 'calls for ever new views',
    seats: 'last',
    tactics(liar) {
      let view = 0
      return {
        ...boasting((status) => ({ suspects: true, view: status.view + (view % 2) * 2 ** 40 })),
        beat() {
          view += 1
          liar.tell({ kind: 'view-change', change: liar.change(view, NO_PROOFS) })
          liar.tell({ kind: 'view-change', change: liar.change(view, NO_PROOFS, liar.honest[view % liar.honest.length]) })
        },
      }
    },
  },
  {
    name: 'wrong checkpoints',
    seats: 'last',
    tactics: (liar) => ({
      out: (content) =>
        content.kind === 'checkpoint'
          ? [{ kind: 'checkpoint', statement: liar.sign({ ...content.statement, digest: FALSE_DIGEST }) }]
          : undefined,
      beat: () =>
        liar.tell({
          kind: 'checkpoint',
          statement: liar.sign({ kind: 'checkpoint', view: 0, sequence: nextCheckpoint(liar), digest: FALSE_DIGEST }),
        }),
    }),
  },
  {
    name: 'forged stable checkpoints',
    seats: 'last',
    tactics: (liar) => ({
      beat: () =>
        liar.tell({
          kind: 'stable',
          certificate: liar.forge({ kind: 'checkpoint', view: 0, sequence: nextCheckpoint(liar), digest: FALSE_DIGEST }),
        }),
    }),
  },
  {
    name: 'lies about what was decided',
    seats: 'last',
    tactics: (liar) => ({
      ...boasting(({ executed, stable }) => ({ executed: executed + 1000, stable: stable + 1024 })),
      beat: () => liar.tell({ kind: 'decided', sequence: liar.sequence + 1, digests: Array.from({ length: 8 }, () => FALSE_DIGEST) }),
    }),
  },
  {
    name: 'false batches for members that lag',
    seats: 'first',
    tactics: (liar) => ({
      out(content, to) {
        if (content.kind === 'batch') return [{ ...content, batch: { ...content.batch, requests: [] } }]
        return content.kind === 'pre-prepare' && to === liar.honest.at(-1) ? [] : undefined
      },
    }),
  },
  {
    name: 'false snapshots',
    seats: 'last',
    needsFaults: true,
    tactics: (liar) => ({
      out(content) {
        if (content.kind !== 'status' || !liar.image?.mark.term) return undefined
        liar.falseImage = { ...liar.image, state: 'false' }
        const snapshot = { sequence: liar.image.mark.term, digest: snapshotOf(liar.falseImage).digest }
        return [{ kind: 'status', status: { ...content.status, snapshot } }]
      },
    }),
  },
  {
    name: 'false evidence',
    seats: 'last',
    tactics(liar) {
      let last: Statement | undefined
      return {
        hear(content) {
          if (content.kind !== 'prepare' || !liar.node.random.chance(0.1)) return
          const { statement } = content
          const forged = liar.sign({ ...statement, digest: FALSE_DIGEST }, statement.signer)
          for (const other of [forged, statement, last ?? statement]) liar.tell({ kind: 'evidence', contradiction: [statement, other] })
          last = statement
        },
      }
    },
  },
]
