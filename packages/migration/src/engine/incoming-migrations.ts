import { freeMemoryBytes, isSystemError, LinkedAbort, onAbort, unlessLate } from '@dwcp/base'
import {
  DwcpError,
  type Grant,
  type NodeId,
  type Principal,
  type WorkloadDriver,
  type WorkloadId,
  type WorkloadManifest,
  type WorkloadTarget,
} from '@dwcp/interface'
import {
  type DurableArrivalTarget,
  IncomingMigration,
  type IncomingWorkload,
  prepareAnswerOf,
  type StateReceiver,
} from './incoming-migration.js'
import { IncomingPrefetch } from './incoming-prefetch.js'
import type { MigrationContext } from './migration-context.js'
import {
  encodePrepareAnswer,
  isDurable,
  type MigrationQuestion,
  type Outcome,
  outcomeOf,
  type PrepareAnswer,
  parseMigrationQuestion,
  type Whereabouts,
} from './migration-messages.js'
import { PipeReceiver } from './pipe-receiver.js'
import { UninformedSources } from './uninformed-sources.js'
import { tellWhereabouts } from './workload-location.js'

/** What a source wants to send. A prefetch reserves no capacity, since nothing of it runs. */
export interface Arrival {
  readonly manifest: WorkloadManifest
  readonly isPrefetch: boolean
  readonly principal: Principal
}

export interface IncomingMigrationsOptions {
  readonly onIncoming: (incoming: IncomingWorkload) => Promise<void>
  readonly admit: ((workload: WorkloadId, from: NodeId, arrival: Arrival) => Promise<void>) | undefined
  readonly durableTarget: ((source: Grant, kind: string) => Promise<DurableArrivalTarget>) | undefined
  /** Whether a migration of this workload to another node is in progress. */
  readonly isLeaving: (workload: WorkloadId) => boolean
}

type PrepareQuestion = Extract<MigrationQuestion, { question: 'prepare' | 'standby' }>

/** An incoming migration whose target is still being prepared. */
interface Preparing {
  readonly migration: string
  readonly from: NodeId
  readonly isStandby: boolean
  /** What the target will probably answer. It resolves to undefined if the target does not say so ahead of time. */
  readonly preview: PromiseWithResolvers<PrepareAnswer | undefined>
  /** Resolves when the target has been prepared, or freed again. */
  readonly finished: Promise<void>
  cancel(reason: unknown): void
}

/** All migrations to this node. It answers the questions of their sources. */
export class IncomingMigrations {
  readonly #context: MigrationContext
  readonly #options: IncomingMigrationsOptions
  readonly #incoming = new Map<WorkloadId, IncomingMigration>()
  readonly #preparing = new Map<WorkloadId, Preparing>()
  readonly #prefetches = new Map<WorkloadId, IncomingPrefetch>()
  readonly #uninformed: UninformedSources

  constructor(context: MigrationContext, options: IncomingMigrationsOptions) {
    this.#context = context
    this.#options = options
    this.#uninformed = new UninformedSources(context)
  }

  workloads(source?: NodeId): readonly WorkloadId[] {
    return [...this.#incoming.values()].flatMap(({ from, isStandby, workload }) =>
      isStandby || from !== (source ?? from) ? [] : [workload],
    )
  }

  get isBusy(): boolean {
    return [...this.#incoming.values(), ...this.#preparing.values()].some(({ isStandby }) => !isStandby)
  }

  /** Settles when the incoming migration of `workload` is over. Undefined if there is none. */
  finished(workload: WorkloadId): Promise<void> | undefined {
    return this.keepsStandby(workload) ? undefined : this.#incoming.get(workload)?.finished
  }

  keepsStandby(workload: WorkloadId): boolean {
    return (this.#incoming.get(workload) ?? this.#preparing.get(workload))?.isStandby === true
  }

  async dropStandbys(why: string, only?: WorkloadId): Promise<void> {
    const all = [...this.#incoming, ...this.#preparing].filter(([id, { isStandby }]) => isStandby && (only ?? id) === id)
    for (const [id, each] of all)
      each.cancel(new DwcpError('ERR_MIGRATION_CANCELLED', `${this.#context.self} has dropped the standby of ${id}, since ${why}`))
    await Promise.all(all.map(([, { finished }]) => finished))
  }

  /** @throws `ERR_MIGRATION_CANCELLED` if there is no such migration any more */
  find(from: NodeId, migration: string): StateReceiver {
    return findIn<IncomingMigration | IncomingPrefetch>([...this.#incoming.values(), ...this.#prefetches.values()], from, migration)
  }

  async answer(principal: Principal, value: unknown): Promise<unknown> {
    const from = principal.nodeId
    const question = parseMigrationQuestion(value)
    switch (question?.question) {
      case 'adopt':
        return this.#adopt(principal, question.migration)
      case 'prepare':
      case 'standby':
        this.#context.closing.throwIfAborted()
        return encodePrepareAnswer(await this.#prepare(principal, question))
      case 'prefetch':
        this.#context.closing.throwIfAborted()
        return encodePrepareAnswer(await this.#prefetch(principal, question))
      case 'preview': {
        const preview = await findIn(this.#preparing.values(), from, question.migration).preview.promise
        return preview ? encodePrepareAnswer(preview) : {}
      }
      case 'taken':
        return findIn(this.#incoming.values(), from, question.migration).takenFrames
      case 'sync':
        if (this.#hasStandbys && this.#isShortOfMemory) void this.dropStandbys('it is short of memory')
        await findIn(this.#incoming.values(), from, question.migration).sync(question.frames)
        return {}
      case 'outcome':
        return this.#outcome(from, question)
      case 'heard':
        this.#uninformed.confirm({ from, workload: question.workload })
        return this.#whereaboutsFor(from, question.workload)
      case 'cancel':
        this.#uninformed.confirm({ from, migration: question.migration })
        for (const each of [...this.#incoming.values(), ...this.#preparing.values(), ...this.#prefetches.values()])
          if (each.migration === question.migration && each.from === from)
            each.cancel(new DwcpError('ERR_MIGRATION_CANCELLED', `${from} gave the migration up`))
        return {}
      case undefined:
        throw new DwcpError('ERR_MIGRATION_PROTOCOL', 'this version does not know this question about a migration')
    }
  }

  /** Cancels the migrations whose workloads this node does not own yet. */
  cancel(reason: unknown, only?: { readonly workload: WorkloadId; readonly from: NodeId }): void {
    for (const [workload, each] of [...this.#incoming, ...this.#preparing])
      if (only === undefined || (only.workload === workload && only.from === each.from)) each.cancel(reason)
  }

  /** Cancels what can still be cancelled. Resolves when all sources know the outcome, or when they had time to ask for it. */
  async close(reason: unknown): Promise<void> {
    const incoming = [...this.#incoming.values(), ...this.#prefetches.values()]
    for (const each of incoming) each.cancel(reason)
    await Promise.all(incoming.map((each) => each.finished))
    await this.#uninformed.wait()
  }

  get #isShortOfMemory(): boolean {
    return freeMemoryBytes() < this.#context.limits.standbySpareBytes
  }

  get #hasStandbys(): boolean {
    return [...this.#incoming.values()].some(({ isStandby }) => isStandby)
  }

  async #adopt(principal: Principal, migration: string): Promise<unknown> {
    const incoming = findIn(this.#incoming.values(), principal.nodeId, migration)
    const { from, manifest, workload } = incoming
    await this.#options.admit?.(workload, from, { manifest, isPrefetch: false, principal })
    incoming.isStandby = false
    return {}
  }

  async #prepare(principal: Principal, question: PrepareQuestion): Promise<PrepareAnswer> {
    const { migration, manifest } = question
    const from = principal.nodeId
    const older = this.#incoming.get(manifest.workload)
    if (older?.from === from && older.migration === migration) return older.prepareAnswer
    const pipe = PipeReceiver.open(this.#context, from, migration)
    try {
      if (older?.from === from) {
        older.cancel(new DwcpError('ERR_MIGRATION_CANCELLED', `${from} begins again`))
        await older.finished
      }
      return await this.#begin(principal, question, pipe)
    } catch (error) {
      pipe?.[Symbol.dispose]()
      throw error
    }
  }

  #begin(principal: Principal, question: PrepareQuestion, pipe: PipeReceiver | undefined): Promise<PrepareAnswer> {
    const { migration, epoch, manifest } = question
    const from = principal.nodeId
    const { workload } = manifest
    const isStandby = question.question === 'standby'
    return this.#admit({ migration, isStandby }, { manifest, isPrefetch: false, principal }, async (driver, signal) => {
      const { durableTarget } = this.#options
      const target: DurableArrivalTarget =
        durableTarget && isDurable(manifest)
          ? await durableTarget({ workload, epoch, owner: from, active: true }, manifest.kind)
          : driver.target()
      const onLikely = (): void =>
        this.#preparing.get(workload)?.preview.resolve(prepareAnswerOf(this.#context, { manifest, target, pipe }))
      await prepareTarget(target, manifest, signal, onLikely)
      const parts = { migration, from, manifest, target, pipe, isStandby }
      const incoming = new IncomingMigration(this.#context, parts, epoch, this.#options.onIncoming)
      onAbort(target.abandoned, () => incoming.cancel(target.abandoned?.reason))
      this.#incoming.set(workload, incoming)
      this.#uninformed.add(incoming)
      void incoming.finished.then(() => this.#incoming.get(workload) === incoming && this.#incoming.delete(workload))
      return incoming.prepareAnswer
    })
  }

  #prefetch(
    principal: Principal,
    { manifest, migration, name }: Extract<MigrationQuestion, { question: 'prefetch' }>,
  ): Promise<PrepareAnswer> {
    const { workload } = manifest
    return this.#admit({ migration, isStandby: false }, { manifest, isPrefetch: true, principal }, async (driver, signal) => {
      const { durableTarget } = this.#options
      const made = driver.target()
      const grant = this.#context.ownership.targetConsents ? undefined : await this.#context.ownership.current(workload)
      // Only the target of a durable workload knows this node's replica, whose disks need not be sent and stored again.
      const isReplica = grant?.owner === principal.nodeId && grant.keepers?.includes(this.#context.self) === true
      const target: DurableArrivalTarget | undefined =
        made.store && (isReplica && durableTarget ? await durableTarget(grant, manifest.kind) : made)
      if (target !== undefined) await prepareTarget(target, manifest, signal)
      const prefetch = new IncomingPrefetch(this.#context, { migration, from: principal.nodeId, name, manifest, target })
      onAbort(target?.abandoned, () => prefetch.cancel(target?.abandoned?.reason))
      this.#prefetches.set(workload, prefetch)
      void prefetch.finished.then(() => this.#prefetches.delete(workload))
      return prefetch.prepareAnswer
    })
  }

  /** Checks that this node may receive a workload, and refuses other migrations of the same name while `prepare` runs. */
  async #admit<T>(
    { isStandby, migration }: Pick<Preparing, 'isStandby' | 'migration'>,
    arrival: Arrival,
    prepare: (driver: WorkloadDriver, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { closing, drivers, ownership, limits, self } = this.#context
    const { kind, workload } = arrival.manifest
    const from = arrival.principal.nodeId
    // The source may have given up a standby of this workload, without waiting until this node has freed it.
    const previous = this.#incoming.get(workload) ?? this.#preparing.get(workload)
    if (previous?.isStandby && previous.from === from) await this.dropStandbys(`${from} sends it anew`, workload)
    // An outgoing migration that is not settled still has its paused copy here. That one must be gone before the workload may come
    // back.
    if (this.#options.isLeaving(workload))
      throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${workload} is still migrating away from ${self}; try again later`, {
        retryable: true,
      })
    if (this.#incoming.has(workload) || this.#preparing.has(workload))
      throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${workload} is already arriving here`, { retryable: true })
    const alike = [...this.#incoming.values(), ...this.#preparing.values()].filter((each) => each.isStandby === isStandby).length
    if (isStandby && alike >= limits.maxStandbys)
      throw new DwcpError('ERR_MIGRATION_BUSY', `${self} keeps ${limits.maxStandbys} standbys already`, { retryable: true })
    if (isStandby && this.#isShortOfMemory) throw new DwcpError('ERR_MIGRATION_BUSY', `${self} is too short of memory for a standby`)
    if (!isStandby && alike + this.#prefetches.size >= limits.maxArrivals)
      throw new DwcpError('ERR_MIGRATION_BUSY', `${limits.maxArrivals} workloads are migrating to this node already; try again later`, {
        retryable: true,
      })
    using abort = new LinkedAbort(closing)
    const preview: Preparing['preview'] = Promise.withResolvers()
    const over = Promise.withResolvers<void>()
    this.#preparing.set(workload, { migration, from, isStandby, preview, finished: over.promise, cancel: (reason) => abort.abort(reason) })
    try {
      const driver = drivers.get(kind)
      if (driver === undefined)
        throw new DwcpError(
          'ERR_MIGRATION_UNSUPPORTED',
          `this node runs no workloads of kind ${kind}, only ${[...drivers.keys()].join(', ')}`,
        )
      const grant = await ownership.current(workload)
      if (grant?.owner === self && grant.ended === undefined)
        throw new DwcpError('ERR_OWNERSHIP_EPOCH', `this node already owns a workload named ${workload}`)
      await this.#options.admit?.(workload, from, arrival)
      const prefetch = this.#prefetches.get(workload)
      prefetch?.cancel(new DwcpError('ERR_MIGRATION_CANCELLED', `${from} sends ${workload} anew`))
      await Promise.all([
        prefetch?.finished,
        unlessLate(this.#context.clock, limits.prepareTimeoutMs, this.#context.leftBaselines.made(workload)),
      ])
      abort.signal.throwIfAborted()
      return await prepare(driver, abort.signal)
    } catch (cause) {
      // A full disk can fail any of several small writes, however little space the workload itself needs.
      if (!isSystemError(cause, 'ENOSPC', 'EDQUOT')) throw cause
      throw new DwcpError('ERR_MIGRATION_REFUSED', `the disk of ${self} is full: make room in its data directory`, { cause })
    } finally {
      this.#preparing.delete(workload)
      preview.resolve(undefined)
      over.resolve()
    }
  }

  async #whereaboutsFor(from: NodeId, workload: WorkloadId): Promise<Whereabouts | Readonly<Record<string, never>>> {
    const { ownership, self } = this.#context
    // Where a group decides about ownership, `from` learns the owner from the group.
    if (!ownership.targetConsents) return {}
    // Until an outgoing migration is settled, this node may still take the workload back.
    if (this.#options.isLeaving(workload)) return { owner: self, epoch: 0 }
    return tellWhereabouts(this.#context, await ownership.current(workload), from)
  }

  /** Answers from the incoming migration while there is one. Afterwards, and after a restart, the ownership record has the answer. */
  async #outcome(from: NodeId, question: Extract<MigrationQuestion, { question: 'outcome' }>): Promise<Outcome> {
    const incoming = this.#incoming.get(question.workload)
    if (incoming?.from === from) return incoming.outcome
    const { ownership, self } = this.#context
    const grant = await ownership.current(question.workload)
    if (grant === undefined) throw new DwcpError('ERR_MIGRATION_PROTOCOL', `this node has no record of ${question.workload}`)
    return outcomeOf(grant, { epoch: question.epoch, from, to: self })
  }
}

async function prepareTarget(
  target: WorkloadTarget,
  manifest: WorkloadManifest,
  signal: AbortSignal,
  onLikely?: () => void,
): Promise<void> {
  await target.prepare(manifest, onLikely)
  if (!signal.aborted) return
  await target.discard()
  throw signal.reason
}

function findIn<T extends Pick<Preparing, 'from' | 'migration'>>(all: Iterable<T>, from: NodeId, migration: string): T {
  for (const each of all) if (each.migration === migration && each.from === from) return each
  throw new DwcpError('ERR_MIGRATION_CANCELLED', `this node has no incoming migration ${migration}; it was cancelled, or has ended`)
}
