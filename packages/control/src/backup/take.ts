import { rm } from 'node:fs/promises'
import { ageMsOf, isSystemError, messageOf, sleep } from '@dwcp/base'
import type { Kv } from '@dwcp/core/consensus'
import { SECRETS_PREFIX } from '@dwcp/core/internal'
import { hasAuthority, readGroupSettings, wholeTrustFile } from '@dwcp/core/internal/security'
import { type ArchiveReport, isDwcpError } from '@dwcp/interface'
import { backupError } from '../errors.js'
import { allLost, cannotLoad, lastResorts, type NewestBackup } from '../loop/lost-state.js'
import type { Parts } from '../loop/parts.js'
import type { BackupSpec } from '../specs/spec.js'
import { headAt } from '../store/audit-log.js'
import { lastOutcome, whyNotBackedUpIn } from '../store/backup-outcomes.js'
import { revisionsOf } from '../store/revisions.js'
import { LIVE, parseJson, ROOT } from '../store/store.js'
import { sealAuthority, sealSecretKeys } from './authority.js'
import { basesAfter, Draft, deletable, idsIn, keyAfter } from './directory.js'
import { MACHINE } from './machines.js'
import { coverOf, type Manifest, type Part, sealManifest, tenantOf, timeOf, workloadPart, workloadsIn } from './manifest.js'
import { placeAfter } from './order.js'
import { type Listed, originFor } from './origin.js'
import { listedIn, newScratch, type Place, type Progress } from './place.js'
import { digestOfStore, lastingEntries, startLoneNode } from './stored-keys.js'
import { unpack } from './unpack.js'

type TakeOptions = Progress &
  Pick<BackupSpec, 'jurisdiction' | 'keep' | 'passphraseFile' | 'tenant'> & { readonly schedule?: string | undefined }

/** Runs the copy of a machine when no other backup of this node copies it. */
type InTurn = (machine: string, copy: () => Promise<void>) => Promise<void>

/** Reads all of the base of a part, and gives it unless it is damaged. */
type SoundBaseOf = (name: string) => Promise<Part | undefined>

/** A backup that was written, and how many of its place `keep` has left alone because they are of another series. */
export interface Taken {
  readonly manifest: Manifest
  readonly foreign: number
}

/** How long a workload is waited for that moves, recovers or is taken over. */
const PATIENCE_MS = 15_000
const RETRY_MS = 500
const SHOWN = 10

const keysOfProgram = (name: string): readonly string[] => [`${ROOT}programs/${name}`, `${LIVE}stored/${name}`, `${LIVE}uploads/${name}`]

/** Writes one backup, or nothing. @throws `ERR_CONTROL_BACKUP`, which says what it would lack */
export async function takeBackup(parts: Parts, place: Place, options: TakeOptions & { readonly inTurn: InTurn }): Promise<Taken> {
  const { node, store } = parts
  const { keep, schedule, signal, tenant } = options
  await store.sync(signal)
  if (await store.use(signal, (kv, within) => kv.get(node.backups.restoringKey, within))) throw backupError('a restore is not finished')
  if (tenant !== undefined && store.get(`specs/tenant/${tenant}`) === undefined) throw backupError(`no tenant ${tenant} is declared`)
  requireResidence(parts, place, options)
  const earlier = await place.prepare()
  const foreign = earlier.find(({ id }) => tenantOf(id) !== tenant)
  if (foreign !== undefined)
    throw backupError(`${place.name} has the backups of ${tenantOf(foreign.id) ?? 'a whole cluster'}: choose another place`)
  const origin = await originFor(parts, specsOf(options), signal)
  const isOwn = (one: Listed): boolean => one.origin?.series === origin.series
  const last = (place.repository === undefined ? earlier : await listedIn(place.directory)).findLast(isOwn)?.id
  // Two names of one directory count as two places, which this node may write to at once.
  const writer = node.backups.directory + node.id + origin.cluster + place.name
  const { base, key } = await place.watch(keyAfter(place.directory, last, options.passphraseFile))
  await using draft = await Draft.begin(
    place.directory,
    { last: base, key, writer, watch: place.watch, sha256OfFile: node.backups.sha256OfFile },
    store.clock.nowMs(),
    signal,
  )
  const checks = { key, scratch: undefined, sha256OfFile: node.backups.sha256OfFile, signal }
  const soundBaseOf: SoundBaseOf = (name) => draft.baseOf(name, (of, part) => unpack(place.directory, of, part, checks))
  const taking = new Taking(parts, draft, { ...options, soundBaseOf })
  await taking.authority()
  // A spec must not be older than its workload, or the loop would undo an upgrade. And no workload of a spec may be missing.
  await taking.workloads(options.inTurn)
  // The loop compacts the store when it has deleted programs, which may take away the revision that is being read.
  const again = (error: unknown) => (isDwcpError(error, 'ERR_KV_COMPACTED') ? taking.store() : Promise.reject(error))
  const digests = await taking.need('the store', () => taking.store().catch(again).catch(again))
  await taking.secretKeys()
  await taking.need('the shared state', () => taking.state())
  await taking.workloads(options.inTurn)
  await store.sync(signal)
  requireResidence(parts, place, options)

  const packed: Part[] = []
  for (const part of taking.parts) {
    // A delta fits its base as that is now, even a damaged one. But that could not be decrypted.
    if (key !== undefined && part.kind !== MACHINE) await soundBaseOf(part.name)
    packed.push(await draft.pack(part))
  }
  // Another writer may have added a backup meanwhile.
  const staged = await place.watch(idsIn(place.directory))
  const added = staged.filter((one) => !earlier.some(({ id }) => id === one)).map((id) => ({ id }))
  const { id, order } = placeAfter([...earlier, ...added], store.clock.nowMs(), tenant)
  const flags = tenant === undefined ? node.flags().fleet : undefined
  const identity = taking.parts.some(({ name }) => name === 'authority') ? node.backups.identityDirectory : undefined
  const manifest = {
    id,
    order,
    cluster: node.fleet.name,
    node: node.id,
    origin,
    schedule,
    flags,
    peers: store.under('specs/peer/').map(([name]) => name),
    added: identity === undefined ? undefined : readGroupSettings(identity).added,
    ...digests,
    parts: packed,
    leftOut: taking.leftOut,
  }
  await draft.commit(id, sealManifest(key === undefined ? manifest : coverOf(manifest, key), node.backups.credentials()))
  if (place.repository !== undefined) {
    await draft.delete(staged)
    options.onPart(place.name)
    await place.upload(manifest)
  }
  if (keep === undefined) return { manifest, foreign: 0 }
  const own = earlier.filter(isOwn).map((one) => one.id)
  const needed = neededOf(parts, own, { skipped: taking.skipped, taken: workloadsIn(manifest).map(({ workload }) => workload) })
  const unwanted = [...own, id].slice(0, -keep).filter((one) => !needed.has(one))
  await (place.repository === undefined ? draft.delete(unwanted) : place.forget(unwanted)).catch((error: unknown) => {
    throw backupError(`the backup ${id} is complete, but older ones could not be deleted: ${messageOf(error)}`)
  })
  return { manifest, foreign: earlier.length - own.length }
}

/** Says what `takeBackup` would write and delete. */
export async function previewBackup(parts: Parts, place: Place, options: Omit<TakeOptions, 'onPart'>): Promise<readonly string[]> {
  const { keep, signal } = options
  await parts.store.sync(signal)
  requireResidence(parts, place, options)
  const written = `a backup would be written to ${place.name}`
  if (keep === undefined) return [written]
  const earlier = await place.list()
  const series = earlier.length === 0 ? undefined : (await originFor(parts, specsOf(options), signal)).series
  const own = earlier.filter(({ origin }) => origin?.series === series)
  const needed = neededOf(
    parts,
    own.map(({ id }) => id),
  )
  const unwanted = own.slice(0, Math.max(own.length + 1 - keep, 0)).flatMap(({ id }) => (needed.has(id) ? [] : [id]))
  // A snapshot of restic has its bases in itself.
  if (place.repository !== undefined) return [written, ...unwanted.map((id) => `the backup ${id} would be deleted`)]
  const { base } = await keyAfter(place.directory, own.at(-1)?.id, options.passphraseFile)
  const bases = new Set((await basesAfter(place.directory, base, parts.store.clock.nowMs())).values())
  const unneeded = new Set(await deletable(place.directory, unwanted))
  const deleted = new Set(
    await deletable(
      place.directory,
      unwanted.filter((id) => !bases.has(id)),
    ),
  )
  const fateOf = (id: string): string => {
    if (deleted.has(id)) return 'would be deleted'
    return unneeded.has(id)
      ? 'would stay for the new one to build on, and goes only if most data has changed'
      : 'would stay, since a later one builds on it'
  }
  return [written, ...unwanted.map((id) => `the backup ${id} ${fateOf(id)}`)]
}

/** Each series keeps what it had when a workload was lost, since the newest backup with it may be damaged, or lost with its host. */
function neededOf(parts: Parts, ids: readonly string[], newest?: NewestBackup): ReadonlySet<string> {
  const resorts = lastResorts(parts, newest)
  return new Set(ids.filter((id) => resorts.some(({ time }) => timeOf(id) <= time)))
}

/** The keys of the specs that tell one series of backups from another. */
const specsOf = ({ schedule, tenant }: Pick<TakeOptions, 'schedule' | 'tenant'>): readonly string[] => [
  ...(schedule ? [`specs/backup/${schedule}`] : []),
  ...(tenant ? [`specs/tenant/${tenant}`] : []),
]

/** The data passes through this node's disk, so where that is counts too. */
function requireResidence({ contents: { rules }, node }: Parts, place: Place, { jurisdiction, tenant }: Omit<TakeOptions, 'onPart'>): void {
  const why =
    whyNotBackedUpIn(rules, tenant, place.name, jurisdiction) ??
    whyNotBackedUpIn(rules, tenant, `${node.id}, which would write the backup,`, rules.node(node.id)?.jurisdiction)
  if (why !== undefined) throw backupError(why)
}

/** Collects the parts of one backup. */
class Taking {
  readonly parts: Part[] = []
  readonly leftOut: string[] = []
  /** The workloads that are left out because their owners lack their state. */
  readonly skipped: string[] = []
  readonly #control: Parts
  readonly #draft: Draft
  readonly #options: TakeOptions & { readonly soundBaseOf: SoundBaseOf }
  readonly #seen = new Set<string>()
  /** The workloads whose copy was tried. A second try goes through the session, which survives the loss of a connection. */
  readonly #tried = new Set<string>()

  constructor(control: Parts, draft: Draft, options: TakeOptions & { readonly soundBaseOf: SoundBaseOf }) {
    this.#control = control
    this.#draft = draft
    this.#options = options
  }

  async need<T>(what: string, take: () => Promise<T>): Promise<T> {
    this.#options.onPart(what)
    return take().catch((error: unknown) => Promise.reject(this.#options.signal.reason ?? lacks([`${what}: ${messageOf(error)}`])))
  }

  async authority(): Promise<void> {
    const { backups, id } = this.#control.node
    const { passphraseFile, tenant } = this.#options
    const directory = backups.identityDirectory
    if (backups.credentials() === undefined) this.leftOut.push(`a signature, since ${id} has no certificate`)
    if (tenant !== undefined)
      return void this.leftOut.push('the shared state, the flags, the audit log and the authority, which belong to no tenant')
    await this.need('the authority', async () => {
      if (directory !== undefined) this.parts.push(await this.#draft.add('trust', [wholeTrustFile(directory)]))
      const isHolder = directory !== undefined && hasAuthority(directory)
      if (passphraseFile === undefined) {
        if (backups.credentials() !== undefined)
          this.leftOut.push(`the authority's key, since ${isHolder ? 'no passphrase was given' : `${id} does not hold it`}`)
      } else if (isHolder) this.parts.push(await this.#draft.add('authority', [await sealAuthority(directory, passphraseFile)]))
      else if (backups.credentials() !== undefined) this.leftOut.push(`the authority's key, since ${id} does not hold it`)
    })
  }

  /** It comes after the store, so that it has the key of each secret in there. */
  async secretKeys(): Promise<void> {
    const { passphraseFile, signal, tenant } = this.#options
    if (!(await this.#hasSecrets())) return
    // One key serves all tenants, so no tenant's backup may have it.
    if (tenant !== undefined) return void this.leftOut.push('the stored secrets, whose key belongs to no tenant')
    if (passphraseFile === undefined) return void this.leftOut.push('the key of the secrets, since no passphrase was given')
    await this.need('the key of the secrets', async () => {
      const { keys, missingCount } = await this.#control.node.backups.secretKeys(signal)
      if (missingCount > 0) this.leftOut.push(`${missingCount} keys of secrets, which no member that answers has`)
      this.parts.push(await this.#draft.add('secret-keys', [await sealSecretKeys(keys, passphraseFile)]))
    })
  }

  async #hasSecrets(): Promise<boolean> {
    const { signal, tenant } = this.#options
    const prefix = SECRETS_PREFIX + (tenant === undefined ? '' : `${tenant}/`)
    const { entries } = await this.#control.store.use(signal, (kv, within) => kv.range({ prefix }, { ...within, limit: 1, keysOnly: true }))
    return entries.length > 0
  }

  async state(): Promise<void> {
    if (this.#options.tenant !== undefined) return
    const { bytes, ownedMaps } = await this.#control.node.backups.dumpState(this.#options.signal)
    this.leftOut.push(...ownedMaps.map((name) => `the owned map ${name}, since a restore cannot write the entries of other nodes`))
    this.parts.push(await this.#draft.add('state', [bytes]))
  }

  /** A tenant's keys are put into a store of their own first, so that its backup has the same form as any other. */
  async store(): Promise<Pick<Manifest, 'storeDigest' | 'auditHead'>> {
    const { node, store } = this.#control
    const { signal, tenant } = this.#options
    const { kv, revision } = await store.use(signal, async (own, within) => ({ kv: own, ...(await own.status(within)) }))
    if (tenant === undefined) return this.#addStore(kv, revision)
    const directory = await newScratch(node.backups.directory)
    await using _removed = { [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }) }
    await using lone = await startLoneNode(directory)
    const copy = await lone.store()
    const specs = `${LIVE}specs/workload/${tenant}/`
    // Without these, a restore would start an empty copy of each workload that another cluster has taken.
    const handOvers = [`${LIVE}handovers/${tenant}/`, node.handOvers.holdKey(`${tenant}/`)]
    const prefixes = [`${tenant}/`, specs, ...handOvers, ...keysOfProgram(`${tenant}/`)]
    for (const { value } of (await kv.range({ prefix: specs }, { revision, signal })).entries) {
      for (const { spec } of revisionsOf(parseJson(value)))
        if (typeof spec['program'] === 'string') prefixes.push(...keysOfProgram(spec['program']))
    }
    const writes: Promise<unknown>[] = []
    for await (const { key, value } of lastingEntries(kv, signal, revision)) {
      if (key === `${LIVE}specs/tenant/${tenant}` || prefixes.some((prefix) => key.startsWith(prefix))) writes.push(copy.put(key, value))
      writes.at(-1)?.catch(() => undefined)
      if (writes.length === 16) await Promise.all(writes.splice(0))
    }
    await Promise.all(writes)
    return await this.#addStore(copy, (await copy.status()).revision)
  }

  /** Copies each durable workload and each machine that it has not seen yet. */
  async workloads(inTurn: InTurn): Promise<void> {
    const { node, store } = this.#control
    const { signal, tenant } = this.#options
    const grants = await store.use(signal, () => node.ownership.grants())
    const fresh = grants.filter(
      ({ ended, workload }) =>
        ended === undefined && !this.#seen.has(workload) && (tenant === undefined || workload.startsWith(`${tenant}/`)),
    )
    const { incoming, learners, outgoing } = node.group.status().members
    for (const { id, node: owner } of tenant === undefined ? node.fleet.workloads() : []) {
      const outside = `the workload ${id}, whose node ${owner} is not in the group`
      if (![...incoming, ...outgoing, ...learners].includes(owner) && !this.leftOut.includes(outside)) this.leftOut.push(outside)
    }
    for (const id of allLost(this.#control).keys()) {
      if (this.#seen.has(id) || !(tenant === undefined || id.startsWith(`${tenant}/`))) continue
      this.#seen.add(id)
      this.leftOut.push(`the workload ${id}, which is lost`)
    }
    const missing = new Map<string, unknown>()
    const machines = new Set(node.fleet.workloads().flatMap(({ id, kind }) => (kind === MACHINE ? [id] : [])))
    for (const { id, node: home } of node.backups.machines.list()) {
      machines.add(id)
      if (this.#seen.has(id) || fresh.some(({ workload }) => workload === id) || !(tenant === undefined || id.startsWith(`${tenant}/`)))
        continue
      this.#seen.add(id)
      if ([...incoming, ...outgoing, ...learners].includes(home)) missing.set(id, undefined)
      else this.leftOut.push(`the machine ${id}, whose node ${home} is not in the group`)
    }
    for (const { keepers, owner, workload } of fresh) {
      this.#seen.add(workload)
      const outside = `the workload ${workload}, whose node ${owner} is not in the group`
      if (![owner, ...(keepers ?? [])].some((one) => [...incoming, ...outgoing, ...learners].includes(one))) {
        if (!this.leftOut.includes(outside)) this.leftOut.push(outside)
      } else if (keepers !== undefined || machines.has(workload)) missing.set(workload, undefined)
      else this.leftOut.push(`the workload ${workload}, which is not durable`)
    }
    for (let waitsSinceMs: number | undefined; missing.size > 0;) {
      for (const workload of missing.keys())
        await (machines.has(workload) ? inTurn(workload, () => this.#copyMachine(workload)) : this.#copy(workload)).then(
          () => missing.delete(workload),
          (error: unknown) => (isSystemError(error, 'ENOSPC', 'EDQUOT') ? Promise.reject(error) : missing.set(workload, error)),
        )
      signal.throwIfAborted()
      // The move of a machine takes as long as its disks need.
      if (node.fleet.workloads().some(({ id, migration }) => migration && machines.has(id) && missing.has(id))) waitsSinceMs = undefined
      waitsSinceMs ??= store.clock.nowMs()
      const isLate = ageMsOf(waitsSinceMs, store.clock.nowMs()) >= PATIENCE_MS
      for (const [workload, error] of missing) if (this.#skip(workload, error, isLate)) missing.delete(workload)
      if (missing.size > 0 && isLate) throw lacks([...missing].map(([workload, error]) => `the workload ${workload}: ${messageOf(error)}`))
      if (missing.size > 0) await sleep(store.clock, RETRY_MS, signal)
    }
  }

  /**
   * Leaves a workload out if its owner cannot load it. That lasts until somebody decides, and the others need their backups meanwhile.
   *
   * @param isLate - Whether a replica has had the time to take over.
   */
  #skip(workload: string, error: unknown, isLate: boolean): boolean {
    const status = this.#control.node.workloads(workload)[0]?.status
    const isOld = status === 'failed' && isDwcpError(error, 'ERR_CORE_STORED_WORKLOAD')
    if (status !== 'lost' && !isOld && !(isLate && cannotLoad(this.#control, workload))) return false
    const why = isOld ? 'of which only an old copy is left' : `which ${status === 'lost' ? 'is lost' : `has failed: ${messageOf(error)}`}`
    this.skipped.push(workload)
    this.leftOut.push(`the workload ${workload}, ${why}`)
    return true
  }

  /** Native threads write what they receive as it is, so they have no part in an encrypted backup. */
  #mayPipe(workload: string): boolean {
    const isFirst = !this.#tried.has(workload)
    this.#tried.add(workload)
    return isFirst && this.#draft.key === undefined
  }

  async #copy(workload: string): Promise<void> {
    const { contents, node } = this.#control
    let part: Part | undefined
    const { kind } = node.fleet.workloads().find(({ id }) => id === workload) ?? {}
    this.#options.onPart(workload)
    const isThere = await node.backups.copy(
      workload,
      async (bytes) => {
        let found = {}
        const written = await this.#draft.add(workloadPart(workload), bytes, async (passing) => {
          if (kind !== undefined) return void (found = { kind, options: await node.backups.inspectOfKind?.(kind, passing) })
          const { memoryDigest, options, program } = await node.backups.inspect(passing)
          found = { memoryDigest, options, program }
        })
        part = { ...written, ...found, jurisdictions: contents.rules.jurisdictionsOf(workload) }
      },
      this.#options.signal,
      { isForFile: kind === undefined && this.#mayPipe(workload) },
    )
    if (isThere && part !== undefined) this.parts.push(part)
    else this.leftOut.push(`the workload ${workload}, which has ended`)
  }

  async #copyMachine(workload: string): Promise<void> {
    const { contents, node, store } = this.#control
    const { onPart, signal } = this.#options
    const name = workloadPart(workload)
    const { machines } = node.backups
    onPart(workload)
    const grant = await store.use(signal, () => node.ownership.current(workload))
    const home = grant !== undefined && grant.ended === undefined ? grant.owner : machines.list().find(({ id }) => id === workload)?.node
    if (home === undefined) return void this.leftOut.push(`the machine ${workload}, which has ended and has no disks`)
    const base = await this.#options.soundBaseOf(name)
    let taken: (Part & Pick<ArchiveReport, 'leftOut' | 'since'>) | undefined
    await machines.copy(workload, { node: home, since: base?.state, isForFile: this.#mayPipe(workload), signal }, async (bytes) => {
      let report: ArchiveReport = { isOff: false, leftOut: [] }
      const written = await this.#draft.add(name, bytes, async (passing) => {
        // An archive that this process has written to a file got its digest from that file, so reading it again would prove nothing.
        report = (passing.filePath === undefined ? undefined : bytes.report) ?? (await machines.inspect(passing))
      })
      taken = { ...written, ...report }
    })
    if (taken === undefined) return void this.leftOut.push(`the machine ${workload} and its disks, since ${home} has sent no archive of it`)
    const { leftOut, since, ...part } = taken
    if (since !== undefined && since !== base?.state) throw new Error(`${home} has sent the changes since another backup`)
    const changes = since !== undefined && base !== undefined && { baseDigest: base.digest, bytes: base.bytes + part.bytes }
    this.parts.push({ ...part, ...changes, kind: MACHINE, jurisdictions: contents.rules.jurisdictionsOf(workload) })
    const others = machines.list().filter(({ id, node: holder }) => id === workload && holder !== home && part.isOff)
    this.leftOut.push(...leftOut, ...others.map(({ node: holder }) => `the other disks of the name ${workload}, which ${holder} has`))
  }

  async #addStore(kv: Kv, revision: number): Promise<Pick<Manifest, 'storeDigest' | 'auditHead'>> {
    const { signal } = this.#options
    const part = await this.#draft.add('store', kv.backup({ revision, signal }))
    const { first, head } = await headAt(kv, revision, signal)
    const storeDigest = await digestOfStore(kv, signal, revision)
    this.parts.push(part)
    const next = Number.parseInt(lastOutcome(this.#control.store, 'backup')?.written?.auditHead ?? '', 10) + 1
    if (first > next) this.leftOut.push(`the records ${next} to ${first - 1}, which the audit log has dropped since the last backup`)
    return { storeDigest, auditHead: head }
  }
}

function lacks(missing: readonly string[]): Error {
  const more = missing.length > SHOWN ? [`${missing.length - SHOWN} more`] : []
  return backupError(`no backup was written, since it would lack ${[...missing.slice(0, SHOWN), ...more].join('; and ')}`)
}
