import { isRecord } from '@dwcp/base'
import type { NodeResources } from '@dwcp/core'
import * as v from 'valibot'
import { type Declared, declaredBy } from '../plan/declared.js'
import type { Memo, StoredSpec } from '../plan/plan-types.js'
import { parseSpec } from '../specs/check-specs.js'
import { imagesIn } from '../specs/image-specs.js'
import { digestOf } from '../specs/modules.js'
import { namesOf, type Spec, type SpecName } from '../specs/spec.js'
import { Rules } from '../tenants/rules.js'
import { withAwaitedShards } from './awaited-shards.js'
import { type HandOverRecord, RecordSchema } from './hand-over-record.js'
import { ReleaseSchema } from './health-notes.js'
import { Borders } from './peers.js'
import { type Revision, revisionsIn, withNeeds, withVerdicts } from './revisions.js'
import type { LiveEntry, Store } from './store.js'

const Ms = v.optional(v.number())
const Reason = v.optional(v.string())
const Resources = v.object({ cpuMilli: v.number(), memoryBytes: v.number() })
const MemoSchema = v.object({
  revision: v.number(),
  epoch: Ms,
  attempts: Ms,
  attemptedMs: Ms,
  upgradedMs: Ms,
  release: v.optional(ReleaseSchema),
  settings: v.optional(v.string()),
  version: v.optional(v.string()),
  next: v.optional(v.object({ program: v.string(), settings: v.string() })),
  movedMs: Ms,
  spreadMs: Ms,
  use: v.optional(Resources),
  halt: Reason,
  manualHalt: Reason,
  losses: Reason,
  gaveUp: Reason,
  isFinished: v.optional(v.boolean()),
  errors: v.optional(
    v.object({ count: v.number(), byNode: v.record(v.string(), v.string()), retryMs: v.number(), isUnsupported: v.optional(v.boolean()) }),
  ),
})
const Usage = v.fallback(v.record(v.string(), Resources), {})
const Replacement = v.object({ voter: v.string(), learner: v.string() })

export const specKey = ({ kind, name }: SpecName): string => `specs/${kind}/${name}`

/** The same for equal specs, in whatever order their keys were written. */
export const digestOfSpec = (spec: Spec<string>): string =>
  digestOf(JSON.stringify(spec, (_key, value) => (isRecord(value) ? Object.fromEntries(Object.entries(value).sort(byKey)) : value)))

const byKey = ([one]: readonly [string, unknown], [other]: readonly [string, unknown]): number => (one < other ? -1 : 1)

/** What the mirror of the store says. An entry that this version cannot read is left out, and so is left alone. */
export class Contents {
  readonly borders: Borders
  readonly #store: Store
  readonly #parsed = new WeakMap<LiveEntry, readonly StoredSpec[]>()
  #derived: {
    revision?: number
    handOvers?: Contents['handOvers']
    formerPrograms?: ReadonlyMap<string, number>
  } = {}
  #fromSpecs: {
    version?: string
    specs?: readonly StoredSpec[]
    declared?: Contents['declared']
    rules?: Rules
    imageSpecs?: readonly string[]
  } = {}
  readonly #memos = new WeakMap<LiveEntry, readonly Memo[]>()

  constructor(store: Store) {
    this.#store = store
    this.borders = new Borders(store, (name) => this.spec('peer', name)?.spec)
  }

  get isPaused(): boolean {
    return this.#store.get('paused') !== undefined
  }

  /** The voter whose vote is to go to a learner. */
  get replacement(): { readonly voter: string; readonly learner: string } | undefined {
    const order = this.#store.get('replacement')?.value
    return v.is(Replacement, order) ? order : undefined
  }

  get declared(): ReadonlyMap<string, Declared> {
    return (this.#ofSpecs().declared ??= declaredBy(this.specs()))
  }

  /** The record of each workload that has been part of a hand-over between clusters. */
  get handOvers(): ReadonlyMap<string, HandOverRecord> {
    return (this.#current().handOvers ??= withAwaitedShards(this.#store.valuesUnder('handovers/', RecordSchema), () => this.specs()))
  }

  get rules(): Rules {
    return (this.#ofSpecs().rules ??= new Rules([...this.#written('bindings/'), ...this.#written()]))
  }

  /** Sorted, so that all members make the same plan. */
  specs(): readonly StoredSpec[] {
    return (this.#ofSpecs().specs ??= this.#store
      .under('specs/')
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .flatMap(([, entry]) => this.#parse(entry)))
  }

  /** The names of the workload specs of which a kept revision has an image. */
  imageSpecs(): readonly string[] {
    return (this.#ofSpecs().imageSpecs ??= this.#store
      .under('specs/workload/')
      .flatMap(([name, entry]) => (revisionsIn(entry).some(({ spec }) => 'image' in spec || 'diskImage' in spec) ? [name] : [])))
  }

  spec(kind: string, name: string): StoredSpec | undefined {
    const entry = this.#store.get(specKey({ kind, name }))
    return entry && this.#parse(entry)[0]
  }

  /** The programs that specs name, also those specs that only a later version can read. */
  programs(): ReadonlySet<unknown> {
    return new Set(
      this.#written()
        .filter(isRecord)
        .flatMap(({ name, program }) => [program, `${String(name).split('/', 1)[0]}/${String(program)}`]),
    )
  }

  /** The stored programs that only former revisions name, each with how many revisions ago that was at least. */
  formerPrograms(): ReadonlyMap<string, number> {
    return (this.#current().formerPrograms ??= this.#findFormerPrograms())
  }

  /** The kept revisions of a spec, oldest first. They have the halts that the loop's notes tell of. */
  revisions(named: SpecName): readonly Revision[] {
    const revisions = revisionsIn(this.#store.get(specKey(named)))
    const stored = this.spec(named.kind, named.name)
    if (stored?.spec.kind !== 'workload') return revisions
    const memos = namesOf(stored.spec).flatMap((name) => this.memo(name) ?? [])
    return withVerdicts(
      withNeeds(revisions, memos),
      memos.filter(({ revision }) => revision === stored.revision),
    )
  }

  memo(name: string): Memo | undefined {
    const entry = this.#store.get(`memos/${name}`)
    return entry && this.#parseMemo(entry)[0]
  }

  memos(): ReadonlyMap<string, Memo> {
    return new Map(this.#store.under('memos/').flatMap(([name, entry]) => this.#parseMemo(entry).map((memo) => [name, memo] as const)))
  }

  /** What the workloads of a node use, where that is more than their demands. */
  usage(node: string): ReadonlyMap<string, NodeResources> {
    return new Map(Object.entries(v.parse(Usage, this.#store.get(`usage/${node}`)?.value)))
  }

  #findFormerPrograms(): ReadonlyMap<string, number> {
    const ages = new Map<string, number>()
    const current = this.programs()
    for (const [name, entry] of this.#store.under('specs/workload/'))
      for (const [age, { spec }] of revisionsIn(entry).toReversed().entries())
        for (const digest of [String(spec['program']), `${name.split('/', 1)[0]}/${String(spec['program'])}`])
          if (!current.has(digest) && this.#store.get(`stored/${digest}`)) ages.set(digest, Math.min(age, ages.get(digest) ?? age))
    return ages
  }

  /** What was worked out from the mirror is kept until that changes. */
  #current() {
    if (this.#derived.revision !== this.#store.revision) this.#derived = { revision: this.#store.revision }
    return this.#derived
  }

  /** The loop writes its notes all the time. What follows from the specs alone outlasts those, since each member works it out. */
  #ofSpecs() {
    const version = `${this.#store.versionOf('specs/')} ${this.#store.versionOf('bindings/')}`
    if (this.#fromSpecs.version !== version) this.#fromSpecs = { version }
    return this.#fromSpecs
  }

  #parseMemo(entry: LiveEntry): readonly Memo[] {
    const parsed = this.#memos.get(entry) ?? (v.is(MemoSchema, entry.value) ? [entry.value] : [])
    this.#memos.set(entry, parsed)
    return parsed
  }

  /** Under `bindings/` are the rules for restored workloads that have no spec yet. The loop does not act on them. */
  #written(prefix = 'specs/'): readonly unknown[] {
    return this.#store.under(prefix).map(([, { value }]) => isRecord(value) && value['spec'])
  }

  #parse(entry: LiveEntry): readonly StoredSpec[] {
    const known = this.#parsed.get(entry)
    if (known !== undefined) return known
    const { isDeleted, isInDoubt, spec: written } = isRecord(entry.value) ? entry.value : {}
    const { spec } = parseSpec(written)
    // A deletion in doubt is stored without `isDeleted`, so that a leader of an earlier version ends nothing either.
    const marks = isInDoubt === true ? { isDeleted: true, isInDoubt } : { isDeleted: isDeleted === true }
    const parsed = spec !== undefined && isStorable(spec) ? [{ spec, revision: entry.revision, ...marks }] : []
    this.#parsed.set(entry, parsed)
    return parsed
  }
}

const isStorable = (spec: Spec): spec is Spec<string> =>
  spec.kind !== 'workload' || (typeof spec.program !== 'object' && imagesIn(spec).every((image) => typeof image !== 'object'))
