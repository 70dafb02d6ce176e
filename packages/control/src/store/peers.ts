import * as v from 'valibot'
import type { Peer, PeerOffer } from '../plan/plan-types.js'
import type { PeerSpec, Spec } from '../specs/spec.js'
import { putLive, type Store } from './store.js'

/** What a border node knows of a peer. */
export interface BorderNote {
  readonly name: string
  /** Why there is no link. Absent while there is one. */
  readonly problem?: string | undefined
  /** The last offer that has arrived, and the last time at which it is known to have held. */
  readonly offer?: PeerOffer | undefined
  readonly heardMs?: number | undefined
  /** The rotations and revocations that the peer's authority has signed. */
  readonly statements: readonly string[]
}

/** What a member that was started with `--federation` tells the others. It has no address once it is started without. */
export interface BorderRecord {
  readonly address?: string | undefined
  readonly peers: readonly BorderNote[]
}

const Amount = v.pipe(v.number(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER))
const Word = v.pipe(v.string(), v.regex(/^[\w./ -]{1,128}$/))
const Quota = v.object({ workloads: v.optional(Amount), cpu: v.optional(Amount), memory: v.optional(Word) })

/** Checks a {@link PeerOffer}. It comes from another cluster, so each part has a bound. */
export const PeerOfferSchema: v.GenericSchema<PeerOffer> = v.object({
  revision: Amount,
  room: v.pipe(v.array(v.object({ cpuMilli: Amount, memoryBytes: Amount, jurisdiction: v.optional(Word) })), v.maxLength(16)),
  prices: v.optional(v.object({ usdPerCoreHour: v.optional(Amount), usdPerGibHour: v.optional(Amount) })),
  admits: v.pipe(v.array(v.object({ tenant: v.optional(Word), quota: Quota })), v.maxLength(65)),
  exported: Amount,
})

const RecordSchema: v.GenericSchema<BorderRecord> = v.object({
  address: v.optional(v.string()),
  peers: v.array(
    v.object({
      name: v.string(),
      problem: v.optional(v.string()),
      offer: v.optional(PeerOfferSchema),
      heardMs: v.optional(v.number()),
      statements: v.array(v.string()),
    }),
  ),
})

/** The records of the border nodes in the store. Each node writes only its own. */
export class Borders {
  readonly #store: Store
  readonly #spec: (name: string) => Spec<string> | undefined

  /** @internal */
  constructor(store: Store, spec: (name: string) => Spec<string> | undefined) {
    this.#store = store
    this.#spec = spec
  }

  /** The revision of the store that this member knows, or -1 until it has read the store. */
  get revision(): number {
    return this.#store.revision
  }

  /** Waits until this member has read the store. @throws `ERR_CONTROL_NO_STORE` */
  read(signal?: AbortSignal): Promise<void> {
    return this.#store.reach(0, signal)
  }

  card(name: string): PeerSpec | undefined {
    const spec = this.#spec(name)
    return spec?.kind === 'peer' ? spec : undefined
  }

  cards(): readonly PeerSpec[] {
    return this.#store
      .under('specs/peer/')
      .map(([name]) => name)
      .sort()
      .flatMap((name) => this.card(name) ?? [])
  }

  all(): ReadonlyMap<string, BorderRecord> {
    return this.#store.valuesUnder('borders/', RecordSchema)
  }

  async put(node: string, record: BorderRecord): Promise<void> {
    const { revision } = await this.#store.use(undefined, (kv, options) => kv.txn([putLive(`borders/${node}`, record)], options))
    await this.#store.reach(revision, undefined)
  }

  /** Takes for each peer the offer of the highest revision among the linked border nodes, or else the one that was heard last. */
  peers(isAlive: (node: string) => boolean): readonly Peer[] {
    const cards = this.cards()
    const records = cards.length === 0 ? [] : [...this.all()].filter(([, { address }]) => address !== undefined)
    return cards.map((spec) => {
      const notes = records.flatMap(([id, { peers }]) =>
        peers.filter(({ name }) => name === spec.name).map((note) => ({ ...note, id, ...(!isAlive(id) && { problem: 'it is away' }) })),
      )
      const linked = notes.filter(({ problem }) => problem === undefined)
      const [best] = linked.toSorted((one, other) => (other.offer?.revision ?? 0) - (one.offer?.revision ?? 0))
      if (best !== undefined) return { spec, isLinked: true, why: `by ${linked.map(({ id }) => id).join(', ')}`, offer: best.offer }
      const [last] = notes.toSorted((one, other) => (other.heardMs ?? 0) - (one.heardMs ?? 0))
      const unheard = records.length > 0 ? 'no border node has tried yet' : 'no member runs with --federation'
      const why = notes.map(({ id, problem }) => `${id}: ${problem}`).join('; ') || unheard
      return { spec, isLinked: false, why, offer: last?.offer, heardMs: last?.heardMs }
    })
  }
}
