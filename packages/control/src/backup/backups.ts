import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { ageMsOf, LinkedAbort, messageOf, SerialQueue, withoutUndefined } from '@dwcp/base'
import { type AddedOperation, defineOperation, type OperationCall } from '@dwcp/core'
import { hasAuthority } from '@dwcp/core/security'
import * as v from 'valibot'
import { backupError } from '../errors.js'
import type { Election } from '../loop/election.js'
import { markDisks } from '../loop/known-disks.js'
import type { Parts } from '../loop/parts.js'
import { subjectsOf } from '../loop/spec-names.js'
import { whoIs } from '../operations/write-specs.js'
import { type BackupSpec, millisecondsIn } from '../specs/spec.js'
import { RecordSchema } from '../store/audit-log.js'
import {
  createdAt,
  lastBackupOf,
  lastOutcome,
  noteBackup,
  type Outcome,
  outcomeOf,
  outcomeSteps,
  placeOfSuccess,
} from '../store/backup-outcomes.js'
import { deleteLive } from '../store/store.js'
import { Attempts } from './attempts.js'
import { readManifest, whyIncomplete } from './directory.js'
import { hasPart, tenantOf, timeOf } from './manifest.js'
import { askerOf } from './origin.js'
import { deleteUnusedBases, type OpenBackup, Place, type Progress } from './place.js'
import { type BackupReport, coverReportOf, reportOf } from './report.js'
import { drill, restoreCluster, restoreStore, restoreWorkload } from './restore.js'
import { type InPlaceOutcome, restoreInPlace } from './restore-in-place.js'
import { restoreFrom, wantedBy } from './sound-backup.js'
import { startLoneNode } from './stored-keys.js'
import { previewBackup, takeBackup } from './take.js'
import { type Job, Turns } from './turns.js'

/** The backup that a restore in place has used, and what it has replaced or would replace. */
export type InPlaceReport = BackupReport & InPlaceOutcome

const TICK_MS = 2000
/** A scheduled backup that has failed is tried again after this time at the latest. */
const RETRY_MS = 300_000
/** How often a node looks for bases that are too old. */
const SWEEP_MS = 3_600_000

/** What restores take turns for, once they have read their place. */
const WORKLOADS = 'the workloads of the cluster'

const Text = v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(4096)))
const Name = v.optional(v.pipe(v.string(), v.regex(/^[A-Za-z0-9][\w./-]{0,127}$/, 'write up to 128 letters, digits and . _ - /')))
const Tenant = v.optional(v.pipe(v.string(), v.regex(/^[\w.-]{1,128}$/)))
const environment = v.optional(v.pipe(v.record(v.string(), v.string()), v.description('variables for restic')))
const Count = v.pipe(v.number(), v.integer(), v.minValue(1))
const Names = v.array(v.string())
const Found = { id: v.string(), time: v.string(), place: v.string() }
const Content = v.object({
  workloads: Names,
  machines: v.optional(Names),
  bytes: v.number(),
  storedBytes: v.number(),
  isDelta: v.boolean(),
  hasAuthority: v.boolean(),
  auditHead: v.string(),
  leftOut: Names,
  cluster: v.optional(v.string()),
  schedule: v.optional(v.string()),
})
const Report = v.object({ ...Found, ...Content.entries, note: v.optional(v.string()) })
const Source = { from: Text, tenant: Tenant, environment }
const Since = {
  rights: v.optional(v.picklist(['restore', 'drop'])),
  handedOver: v.optional(v.record(v.string(), v.pipe(v.string(), v.regex(/^[\w-]{1,128}$/)))),
}
const Choice = { ...Source, at: Text, passphraseFile: Text }

type Order = Partial<Pick<BackupSpec, 'jurisdiction' | 'keep' | 'passphraseFile' | 'tenant'>> & {
  readonly environment?: Readonly<Record<string, string>> | undefined
  /** The schedule that the backup belongs to. */
  readonly spec?: BackupSpec
}
/** What the work has learnt for its record, also if it fails. */
type Findings = { tenant?: string | undefined; subject?: string | undefined; withoutAuthority?: Outcome['withoutAuthority'] }
type Wanted = { readonly [Key in 'at' | 'from' | 'workload']?: string | undefined }
type Caller = Omit<Job, 'title'> & { readonly who: string }

const titleOf = (kind: string, { spec }: Order): string => (spec === undefined ? `a ${kind}` : `the backup schedule ${spec.name}`)

/** The backups of one node: its operations, and the specs that fall to it. It does one thing at a time in each place. */
export class Backups {
  readonly #parts: Parts
  readonly #turns: Turns
  readonly #attempts: Attempts
  /** The places that jobs use now, whose files in the node's directory must stay. */
  readonly #inUse = new Set<Place>()
  /** Deletes the other files. No job begins meanwhile. */
  readonly #cleaning = new SerialQueue()

  constructor(parts: Parts) {
    this.#parts = parts
    this.#attempts = new Attempts(parts)
    this.#turns = new Turns(parts.store.clock)
  }

  /** They name paths of the node, so none has a role. They record themselves, without the secrets that a place may have. */
  operations(): Readonly<Record<string, AddedOperation>> {
    const events = v.object({ event: v.picklist(['part', 'waiting']), part: v.string() })
    const local = { right: 'administer', isChange: false, events } as const
    // A place may have a password, so the record of a job names none.
    const asJob = (kind: 'backup' | 'restore') => ({ ...local, job: { kind }, audited: ['workload', 'as', 'tenant', 'at'] })
    const callerOf = (call: OperationCall): Caller => ({ emit: call.emit, signal: call.signal, who: whoIs(call) })
    return {
      'backup.run': defineOperation({
        summary:
          'Writes a backup to a directory of the node or to `restic:` and a repository. Without `to`, it does what the backup spec says.',
        ...asJob('backup'),
        args: v.object({ to: Text, tenant: Tenant, jurisdiction: Text, passphraseFile: Text, keep: v.optional(Count), environment }),
        result: Report,
        preview: async (args, { emit, signal }) => {
          const [to, order] = await this.#completed(args, signal)
          const place = this.#place(to, order, { emit, signal, title: 'a dry run' })
          return previewBackup(this.#parts, place, { ...order, signal, schedule: order.spec?.name })
        },
        handle: async (args, call) => this.#run(...(await this.#completed(args, call.signal)), callerOf(call)),
      }),

      'backup.list': defineOperation({
        summary:
          'Lists the backups of a place, oldest first. Those in a restic repository have only `id`, `time`, `place`, `cluster`, `schedule`, `isDelta`, `storedBytes` and `workloadCount`. Those with a passphrase have these, `auditHead` and `hasAuthority`.',
        ...local,
        args: v.object(Source),
        result: v.object({
          backups: v.array(
            v.object({ ...Found, ...v.partial(Content).entries, workloadCount: v.optional(v.number()), problem: v.optional(v.string()) }),
          ),
        }),
        handle: async (args, { emit, signal }) => {
          const place = this.#place(await this.#from(args, signal), args, { emit, signal, title: 'a listing of backups' })
          const backups: (Pick<BackupReport, 'id' | 'time' | 'place' | 'cluster'> & { problem?: string })[] = []
          for (const { cluster, id, summary } of await place.list()) {
            const found = { id, time: timeOf(id), place: place.name, cluster, ...summary }
            const read = async (): Promise<(typeof backups)[number]> => {
              const manifest = await readManifest(place.directory, id)
              const content = manifest.encrypted ? { ...found, ...coverReportOf(manifest) } : reportOf(manifest, place)
              return { ...content, ...withoutUndefined({ problem: await whyIncomplete(place.directory, manifest) }) }
            }
            backups.push(place.repository ? found : await read().catch((error: unknown) => ({ ...found, problem: messageOf(error) })))
          }
          return { backups }
        },
      }),

      'backup.drill': defineOperation({
        summary: 'Restores the last backup before `at` into a node that joins nobody and runs nothing, and compares the digests.',
        ...local,
        args: v.object(Choice),
        result: Report,
        handle: async (args, call) => {
          const from = await this.#from(args, call.signal)
          return this.#attempt('drill', from, args, callerOf(call), async (place, options, found) => {
            found.tenant = tenantOf((await place.list()).at(-1)?.id ?? '') ?? args.tenant
            await using backup = await place.open(args.at, askerOf(this.#parts))
            const note = await drill(this.#parts, backup, { ...options, passphraseFile: args.passphraseFile })
            return { ...reportOf(backup.manifest, place), ...withoutUndefined({ note }) }
          })
        },
      }),

      'backup.records': defineOperation({
        summary: 'Does `audit.list` on the last backup before `at`, which has records that the log no longer keeps.',
        ...local,
        args: v.object({ ...Choice, subject: Text, limit: v.optional(Count, 50) }),
        newArguments: ['passphraseFile'],
        result: v.object({ records: v.array(RecordSchema) }),
        handle: async ({ limit, subject, ...args }, { emit, signal }) =>
          this.#inPlace(await this.#from(args, signal), args, { emit, signal, title: 'a listing of records' }, async (place) => {
            await using backup = await place.open(args.at, askerOf(this.#parts))
            await using lone = await startLoneNode(backup.scratch)
            const log = await restoreStore(backup, lone, signal)
            const subjects = subject === undefined ? undefined : subjectsOf(this.#parts, subject)
            return { records: await log.list(limit, subjects && ((record) => subjects.has(record.subject)), signal) }
          }),
      }),

      'backup.restore-in-place': defineOperation({
        summary:
          'Replaces the state of a `workload`, or else the state and the keys of a `tenant`, by those of the last backup before `at`. All that was written since is lost. With the `basis` of a dry run, it refuses if it would replace anything else.',
        ...asJob('restore'),
        args: v.object({ ...Choice, workload: Text, dryRun: v.optional(v.boolean()), basis: Text }),
        newArguments: ['passphraseFile'],
        result: v.object({ ...Report.entries, replaces: Names, stays: Names, basis: v.string() }),
        handle: async (args, call) => {
          if ((args.workload ?? args.tenant) === undefined) throw backupError('say which workload or tenant is to be restored')
          const from = await this.#from(args, call.signal, true)
          const restore = (place: Place, job: Job): Promise<InPlaceReport> =>
            restoreFrom(place, { ...wantedBy(this.#parts, args), asker: askerOf(this.#parts) }, async (backup) => {
              const replace = (): Promise<InPlaceOutcome> => restoreInPlace(this.#parts, backup, args, { ...call, signal: job.signal })
              return { ...reportOf(backup.manifest, place), ...(await this.#turns.run(job, WORKLOADS, replace)) }
            })
          if (args.dryRun) return this.#inPlace(from, args, { ...call, title: 'a dry run' }, restore)
          return this.#attempt('restore', from, args, callerOf(call), (place, options, found) => {
            found.subject = args.workload
            return restore(place, options)
          })
        },
      }),

      'backup.restore': defineOperation({
        summary:
          'Restores the last backup before `at` into this empty cluster, or one `workload` of it. `isConfirmed` says that the old cluster is down, or that the workload may run twice. A cluster that had tokens or peers needs `rights`, and one with peers `handedOver`, which names the cluster of each program that has left since.',
        ...asJob('restore'),
        args: v.object({ ...Choice, workload: Text, as: Name, isConfirmed: v.literal(true), ...Since }),
        newArguments: ['passphraseFile', 'rights', 'handedOver'],
        result: Report,
        handle: async ({ workload, as = workload, handedOver, rights, ...args }, call) => {
          if (workload === undefined && as !== undefined) throw backupError(`say which workload is to become ${as}`)
          const from = await this.#from(args, call.signal, true)
          const restore = async (place: Place, backup: OpenBackup, options: Job & Progress): Promise<BackupReport> => {
            const { workloads, notes: ofMachines } = await this.#turns.run(options, WORKLOADS, () =>
              workload === undefined || as === undefined
                ? restoreCluster(this.#parts, backup, {
                    ...options,
                    handedOver,
                    rights,
                    passphraseFile: backup.isEncrypted ? place.passphraseFile : args.passphraseFile,
                  })
                : restoreWorkload(this.#parts, backup, { ...options, workload, as }),
            )
            const flags = Object.entries((workload === undefined && backup.manifest.flags) || {}).map((flag) => flag.join('='))
            const { missingCount = 0 } = workload === undefined ? await this.#parts.node.backups.secretKeys(options.signal) : {}
            const why = hasPart(backup.manifest, 'secret-keys') ? 'no passphrase was given' : 'the backup lacks their key'
            const notes = [
              ...ofMachines,
              ...(flags.length > 0 ? [`the fleet has the flags of the backup: ${flags.join(', ')}`] : []),
              ...(missingCount > 0
                ? [`the stored secrets cannot be opened, since ${why}: restored classes keep theirs, but set them again`]
                : []),
            ]
            return { ...reportOf(backup.manifest, place), workloads, ...(notes.length > 0 && { note: notes.join('; ') }) }
          }
          return this.#attempt('restore', from, args, callerOf(call), (place, options, found) => {
            found.subject = as
            return restoreFrom(place, wantedBy(this.#parts, { ...args, workload }), (backup) => restore(place, backup, options))
          })
        },
      }),
    }
  }

  /** Takes the backups that specs call for, until the control plane closes. A pause of the loop does not stop them. */
  async schedule(election: Election): Promise<void> {
    const { node, report, rounds, store } = this.#parts
    const pause = rounds.pauses(TICK_MS)
    const isOwn = (spec: BackupSpec): boolean => (spec.node === undefined ? election.leader !== undefined : spec.node === node.id)
    const caller = { who: 'loop', title: 'the loop', signal: store.closing, emit: () => undefined }
    const placeOf = (spec: BackupSpec): Place => this.#place(spec.to, { spec }, caller)
    using _reported = node.reportProblems(() => this.#turns.problems())
    const running = new Map<string, AbortController>()
    let attemptsMs = new Map<string, number>()
    let swept = { bases: '', atMs: Number.NEGATIVE_INFINITY }
    while (!store.closing.aborted) {
      const specs = this.#specs()
      const keyOf = (spec: BackupSpec): string => JSON.stringify([spec, createdAt(store, spec)])
      attemptsMs = new Map(specs.map((spec) => [keyOf(spec), attemptsMs.get(keyOf(spec)) ?? 0]))
      // A place that never answers would remain a problem after its spec was corrected.
      for (const [key, cancel] of running)
        if (!attemptsMs.has(key) && this.#turns.isOverdue(key)) cancel.abort(backupError('the schedule of a backup was changed or deleted'))
      for (const spec of specs) {
        const last = outcomeOf(store, spec)
        const everyMs = millisecondsIn(spec.every)
        const key = keyOf(spec)
        const pauseMs = last?.error === undefined && last !== undefined ? everyMs : Math.min(everyMs, RETRY_MS)
        // An outcome that could not be stored must not make this node write one backup after the other.
        const timesMs = [Date.parse(last?.time ?? '') || 0, attemptsMs.get(key) ?? 0]
        if (timesMs.some((ms) => ageMsOf(ms, store.clock.nowMs()) < pauseMs) || !isOwn(spec)) continue
        if (running.has(key) || this.#turns.isTaken(placeOf(spec).name)) continue
        attemptsMs.set(key, store.clock.nowMs())
        const cancel = new AbortController()
        running.set(key, cancel)
        void this.#run(spec.to, { ...spec, spec }, { ...caller, signal: cancel.signal, scheduleKey: key })
          .catch(report)
          .finally(() => running.delete(key))
      }
      const bases = (): readonly string[] => [...new Set([...this.#specs().map(placeOf), ...this.#inUse].map(({ directory }) => directory))]
      if (store.revision >= 0 && (bases().join() !== swept.bases || Math.abs(store.clock.nowMs() - swept.atMs) >= SWEEP_MS)) {
        swept = { bases: bases().join(), atMs: store.clock.nowMs() }
        await this.#cleaning.run(() => deleteUnusedBases(node.backups.directory, bases(), swept.atMs)).catch(report)
      }
      const hasAttempts = await this.#attempts.failInterrupted().catch(report)
      await pause(hasAttempts !== false || running.size > 0 || specs.some(isOwn))
    }
    await this.#turns.idle()
  }

  /** The place and the order of a backup. Without a place, the only backup spec gives what the order lacks. */
  async #completed({ to, ...order }: Order & { readonly to?: string | undefined }, signal: AbortSignal): Promise<[string, Order]> {
    if (to !== undefined) return [to, order]
    const spec = await this.#onlySpec(order.tenant, signal)
    if (spec === undefined) throw backupError('no single spec says where the backup is to go: give --to')
    if ((spec.node ?? this.#parts.node.id) !== this.#parts.node.id)
      throw backupError(`the backups of the spec ${spec.name} are written by ${spec.node}: run the command there`)
    return [spec.to, { ...spec, ...withoutUndefined(order), spec }]
  }

  #run(to: string, order: Order, caller: Caller): Promise<BackupReport> {
    return this.#attempt('backup', to, order, caller, async (place, options, found) => {
      found.subject = order.spec?.name
      const inTurn = (machine: string, copy: () => Promise<void>): Promise<void> => this.#turns.run(options, `the machine ${machine}`, copy)
      const { foreign, manifest } = await takeBackup(this.#parts, place, { ...order, ...options, inTurn, schedule: order.spec?.name })
      const { node, logger } = this.#parts
      const { identityDirectory } = node.backups
      if (identityDirectory !== undefined && order.tenant === undefined && !hasPart(manifest, 'authority')) {
        const why = hasAuthority(identityDirectory) ? 'no passphrase was given' : `${node.id} does not hold it`
        found.withoutAuthority = { why, wasWanted: order.passphraseFile !== undefined }
        // Nobody reads the report of a schedule.
        if (order.spec) logger.warn({ schedule: order.spec.name }, `the backup ${manifest.id} lacks the authority's key, since ${why}`)
      }
      const note = `${place.name} also has ${foreign} of another cluster, schedule or version, which keep neither counts nor deletes`
      const done = reportOf(manifest, place)
      await noteBackup(this.#parts.store, { ...done, node: manifest.node }, done.workloads).catch(this.#parts.report)
      await markDisks(this.#parts, (name) => done.workloads.includes(name)).catch(this.#parts.report)
      return { ...done, ...(foreign > 0 && { note }) }
    })
  }

  /** Does the work in its turn, and records how it has ended. */
  #attempt<Result extends BackupReport>(
    kind: 'backup' | 'drill' | 'restore',
    where: string,
    order: Order,
    { who, ...caller }: Caller,
    work: (place: Place, job: Job & Progress, found: Findings) => Promise<Result>,
  ): Promise<Result> {
    const { audit, report, store } = this.#parts
    return this.#inPlace(where, order, { ...caller, title: titleOf(kind, order) }, async (place, job) => {
      const { emit, signal } = job
      const found: Findings = { tenant: order.tenant }
      const { spec } = order
      const created = spec && createdAt(store, spec)
      // A schedule needs no note: it is still due, and so begins again at once.
      const isOrdered = kind === 'backup' && job.scheduleKey === undefined
      using begun = isOrdered
        ? await this.#attempts.begin({ who, place: place.name, tenant: order.tenant, schedule: spec?.name })
        : undefined
      const record = async (done: BackupReport | undefined, error?: string): Promise<void> => {
        const { subject, tenant, withoutAuthority } = found
        const time = new Date(store.clock.nowMs()).toISOString()
        const written = done && { place: place.name, jurisdiction: order.jurisdiction, auditHead: done.auditHead }
        const outcome = { time, place: place.name, id: done?.id, error, ...(done && { succeeded: time, written, withoutAuthority }) }
        const what = `backup.${kind === 'backup' ? 'run' : kind}`
        const entry = { who, what, subject, details: { place: place.name, id: done?.id, tenant }, error }
        // A namesake that has taken the place of the spec gets no outcome.
        const isGone = spec !== undefined && createdAt(store, spec) !== created
        // A backup that was complete before it was cancelled is the newest one.
        const hasOutcome = kind !== 'restore' && (done !== undefined || !signal.aborted)
        const steps = [
          ...(hasOutcome ? outcomeSteps(store, { kind, tenant, spec, isGone }, outcome) : []),
          ...(begun && (hasOutcome || !store.closing.aborted) ? [deleteLive(begun.key)] : []),
        ]
        await (steps.length > 0 ? audit.apply([entry], steps) : audit.record(entry))
      }
      try {
        const result = await work(place, { ...job, onPart: (part) => emit({ event: 'part', part }) }, found)
        const former = kind === 'restore' ? undefined : spec ? outcomeOf(store, spec) : lastOutcome(store, kind, found.tenant)
        await record(result).catch(report)
        if (former?.error !== undefined && job.scheduleKey === undefined && (spec || former.spec === undefined))
          await this.#attempts.withdrawn(former.error, signal)
        return result
      } catch (error) {
        await record(undefined, messageOf(error).slice(0, 1000)).catch(report)
        throw error
      }
    })
  }

  /** Does the work when no other job uses its place. */
  async #inPlace<T>(where: string, order: Order, given: Job, work: (place: Place, job: Job) => Promise<T>): Promise<T> {
    const { node, report, store } = this.#parts
    using ending = new LinkedAbort(given.signal, store.closing)
    const job = { ...given, signal: ending.signal }
    const place = this.#place(where, order, job)
    return await this.#turns.run(job, place.name, async () => {
      await this.#cleaning.run(async () => {
        // What a killed process has unpacked is of no use.
        if (this.#inUse.size === 0) await rm(join(node.backups.directory, 'scratch'), { recursive: true, force: true }).catch(report)
        this.#inUse.add(place)
      })
      return work(place, job).finally(() => this.#inUse.delete(place))
    })
  }

  #place(place: string, order: Order, job: Job): Place {
    const { node, store } = this.#parts
    const passphraseFile = order.passphraseFile ?? this.#specs().find((spec) => spec.to === place && spec.passphraseFile)?.passphraseFile
    const given = { environment: order.environment, schedule: order.spec?.name, passphraseFile }
    return new Place(place, {
      ...given,
      work: node.backups.directory,
      sha256OfFile: node.backups.sha256OfFile,
      clock: store.clock,
      signal: job.signal,
      onWait: (waitsFor, kind) => this.#turns.wait(job, waitsFor, kind),
    })
  }

  /** The place that was given, or else that of the backup which is named, or else that of the spec, or else that of the last success. */
  async #from({ at, from, tenant, workload }: Order & Wanted, signal: AbortSignal, isRestore = false): Promise<string> {
    if (from !== undefined) return from
    const { store } = this.#parts
    const spec = await this.#onlySpec(tenant, signal)
    const outcome = lastOutcome(store, 'backup', tenant)
    const newest = placeOfSuccess(outcome)
    // The advice for a tenant's lost workload has only the time. A spec's place may have a password, which its name lacks.
    const last = workload === undefined ? undefined : lastBackupOf(store, workload)
    const named = at !== undefined && [last?.time, last?.damage?.next].includes(at) ? last?.place : undefined
    const nameOf = (to: string): string => new Place(to, { work: this.#parts.node.backups.directory, signal }).name
    if (isRestore && at === undefined && spec && newest !== undefined && newest !== nameOf(spec.to))
      throw backupError(`the newest backup is in ${newest}, but the spec ${spec.name} writes to ${nameOf(spec.to)}: choose with --from`)
    const place = named === undefined ? (spec?.to ?? newest) : (this.#specs().find(({ to }) => nameOf(to) === named)?.to ?? named)
    if (place !== undefined) return place
    if (outcome) throw backupError('this cluster knows of no backup that has succeeded: say where one is with --from')
    // The cluster's backup is not taken unasked, since a deleted tenant may have newer ones of its own.
    const whole = tenant === undefined ? undefined : placeOfSuccess(lastOutcome(store, 'backup'))
    const what = tenant === undefined ? 'has taken no backup' : `knows of no backups of the tenant ${tenant} alone`
    throw backupError(`this cluster ${what}: say where they are with --from${whole ? `. Those of the whole cluster are in ${whole}` : ''}`)
  }

  async #onlySpec(tenant: string | undefined, signal: AbortSignal): Promise<BackupSpec | undefined> {
    await this.#parts.store.reach(0, signal)
    const specs = this.#specs().filter((spec) => spec.tenant === tenant)
    return specs.length === 1 ? specs[0] : undefined
  }

  #specs(): readonly BackupSpec[] {
    return this.#parts.contents.specs().flatMap(({ spec }) => (spec.kind === 'backup' ? [spec] : []))
  }
}
