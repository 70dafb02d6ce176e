import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdir, mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { isAbsolute, join } from 'node:path'
import { asError, ignoring, isSystemError, sleep } from '@dwcp/base'
import { type Clock, systemClock } from '@dwcp/interface'
import * as v from 'valibot'
import { backupError } from '../errors.js'
import { BASE_MS, damaged, type Hashing, idsIn, readManifest } from './directory.js'
import { BackupKey, wrongPassphrase } from './encryption.js'
import { ID, type Manifest, summaryOf, timeOf, uncover } from './manifest.js'
import { noteMount, requireMounted } from './mounts.js'
import { inOrder } from './order.js'
import { type Asker, chooseBackup, type Listed } from './origin.js'
import type { Watch } from './pieces.js'
import type { WaitKind } from './turns.js'
import { unpack } from './unpack.js'

const RESTIC = 'restic:'
const TAG = 'dwcp'
/** How often, and at which interval, a command is repeated while another job has locked the repository. */
const LOCK_TRIES = 60
const LOCK_RETRY_MS = 2000
/** How many snapshots one command forgets, so that its arguments stay short. */
const FORGET_BATCH = 1000
/** The commands of restic whose time grows with the size of the backups. */
const TRANSFERS = ['backup', 'restore', 'forget']
const STAGING = /^restic-(schedule-)?[0-9a-f]{16}$/
const Snapshots = v.pipe(v.string(), v.parseJson(), v.nullable(v.array(v.object({ id: v.string(), tags: v.array(v.string()) }))))
const SummaryTag = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ isDelta: v.boolean(), storedBytes: v.number(), workloadCount: v.number(), schedule: v.optional(v.string()) }),
)

const isPlace = (text: string): boolean => isAbsolute(text) || (text.startsWith(RESTIC) && text.length > RESTIC.length)
const withoutPasswords = (text: string): string => text.replaceAll(/(:\/\/[^/:@\s]*):\S*@/g, '$1@')

/** How work on a backup is cancelled, and how it says what it is at. */
export interface Progress {
  readonly signal: AbortSignal
  readonly onPart: (name: string) => void
}

/** A backup whose manifest is sound. Disposal deletes what was unpacked. */
export interface OpenBackup extends AsyncDisposable {
  readonly manifest: Manifest
  readonly isEncrypted: boolean
  readonly scratch: string
  /** Verifies a part, and writes nothing. */
  verify(name: string): Promise<void>
  /** Verifies a part, and gives the path of its content. */
  file(name: string): Promise<string>
  /** The same for a machine, whose changes come with the whole archive before them. */
  files(name: string): Promise<readonly string[]>
}

interface PlaceOptions extends Hashing {
  /** The directory for temporary files, and for the bases of what goes to restic. */
  readonly work: string
  /** What restic gets besides the environment of this process. */
  readonly environment?: Readonly<Record<string, string>> | undefined
  /** The name of the schedule that writes here. Each has its own bases. */
  readonly schedule?: string | undefined
  /** Opens the backups that are encrypted. */
  readonly passphraseFile?: string | undefined
  readonly clock?: Clock
  /** Called when a wait for the place begins. Its result is disposed of when the wait ends. */
  readonly onWait?: (waitsFor: string, kind: WaitKind) => Disposable
}

/** Where backups are kept: a directory, or a restic repository in which each snapshot has one backup and its bases. */
export class Place {
  /** What may be shown and recorded of it. */
  readonly name: string
  /** The directory in which a backup is written. */
  readonly directory: string
  readonly repository: string | undefined
  readonly passphraseFile: string | undefined
  readonly #options: PlaceOptions

  constructor(place: string, options: PlaceOptions) {
    if (!isPlace(place)) throw backupError('give the absolute path of a directory, or restic: and a repository')
    this.name = withoutPasswords(place)
    this.repository = isAbsolute(place) ? undefined : place.slice(RESTIC.length)
    const { schedule, work } = options
    const staging = `restic-${schedule ? 'schedule-' : ''}${hash('sha256', this.name + (schedule ? `\0${schedule}` : '')).slice(0, 16)}`
    this.directory = this.repository === undefined ? place : join(work, staging)
    this.passphraseFile = options.passphraseFile
    this.#options = options
  }

  /** Oldest first. It refuses a directory whose disk is gone, which would seem to have no backups. */
  async list(): Promise<readonly Listed[]> {
    if (this.repository !== undefined) return [...new Map((await this.#snapshots()).map((one) => [one.id, one])).values()]
    const listed = await this.watch(listedIn(this.directory))
    if (listed.length === 0) await this.watch(requireMounted(this.directory, this.#options.work))
    return listed
  }

  /** Awaits a step of the work on the directory, and says so if that lasts. */
  readonly watch: Watch = async (step, kind = 'answer', what) => {
    using _waiting = this.#options.onWait?.(`the directory ${this.directory}${what === undefined ? '' : ` (${what})`}`, kind)
    return await step
  }

  /** Like `list`, for a backup. Before this node's first one it tries to make the repository, which restic refuses if there is one. */
  async prepare(): Promise<readonly Listed[]> {
    if (this.repository === undefined) {
      const earlier = await this.list()
      await this.watch(noteMount(this.directory, this.#options.work))
      return earlier
    }
    // Asking first is no way: restic asks for a missing bucket again and again, for a quarter of an hour.
    if ((await idsIn(this.directory)).length > 0) return this.list()
    const refusal = await this.#restic(['init']).then(() => undefined, asError)
    return this.list().catch((error: unknown) => {
      // Where no repository could be made, as without a password, only `init` has said why.
      throw refusal === undefined || refusal.message.includes('already') ? error : refusal
    })
  }

  async upload(manifest: Manifest): Promise<void> {
    const { cluster, id, order, origin } = manifest
    const from = origin?.ancestors.map((one) => ['from', one]) ?? []
    const pairs = origin ? [['name', cluster], ['cluster', origin.cluster], ['series', origin.series], ...from] : []
    pairs.push(['summary', JSON.stringify(summaryOf(manifest))])
    if (order !== undefined) pairs.push(['order', order])
    const tags = [TAG, id, ...pairs.map(([key, value = '']) => `${key}=${encodeURIComponent(value)}`)].flatMap((tag) => ['--tag', tag])
    await this.#whenUnlocked(['backup', '--quiet', ...tags, '--', ...(await idsIn(this.directory))], this.directory)
  }

  /** Deletes these backups from the repository. */
  async forget(ids: readonly string[]): Promise<void> {
    const unwanted = new Set(ids)
    const snapshots = ids.length === 0 ? [] : (await this.#snapshots()).flatMap(({ id, snapshot }) => (unwanted.has(id) ? [snapshot] : []))
    while (snapshots.length > 0) await this.#whenUnlocked(['forget', '--quiet', '--prune', ...snapshots.splice(0, FORGET_BATCH)])
  }

  /** Opens the last backup that was complete at `at`. It never passes over a damaged one, which would lose data unnoticed. */
  async open(at: string | undefined, asker?: Asker): Promise<OpenBackup> {
    const { work } = this.#options
    const atMs = at === undefined ? Number.POSITIVE_INFINITY : Date.parse(at)
    if (Number.isNaN(atMs)) throw backupError('write the time like 2030-01-31T12:00:00Z')
    const all = await this.list()
    // A time goes by the names, which differ from the order only after a wrong clock.
    const earlier =
      at === undefined ? all : all.filter(({ id }) => Date.parse(timeOf(id)) <= atMs).sort((one, other) => (one.id < other.id ? -1 : 1))
    const id = chooseBackup(this.name, earlier, atMs, asker)
    if (id === undefined)
      throw backupError(`${this.name} has no backup${all[0] ? ` before ${at}: its first is of ${timeOf(all[0].id)}` : ''}`)
    const scratch = await newScratch(work)
    const dispose = (): Promise<void> => rm(scratch, { recursive: true, force: true })
    try {
      const root = this.repository === undefined ? this.directory : join(scratch, 'restic')
      if (this.repository !== undefined)
        await this.#restic(['restore', (await this.#snapshots()).findLast((one) => one.id === id)?.snapshot ?? id, '--target', root])
      const { key, manifest } = await this.#unlock(await this.watch(readManifest(root, id)))
      const parts = new Map(manifest.parts.map((part) => [part.name, part]))
      const unpacked = new Map<string, Promise<readonly string[]>>()
      const read = async (name: string, into?: string): Promise<readonly string[]> => {
        const part = parts.get(name)
        if (part === undefined) throw damaged(id, `it has no ${name}`)
        return this.watch(unpack(root, id, part, { ...this.#options, key, scratch: into }), 'transfer', `verifying ${name}`)
      }
      const verify = async (name: string): Promise<void> => void (await read(name))
      const files = (name: string): Promise<readonly string[]> => {
        const paths = unpacked.get(name) ?? read(name, scratch)
        unpacked.set(name, paths)
        return paths
      }
      const file = async (name: string): Promise<string> => (await files(name)).at(-1) ?? ''
      return { manifest, isEncrypted: key !== undefined, scratch, verify, file, files, [Symbol.asyncDispose]: dispose }
    } catch (error) {
      await dispose()
      throw error
    }
  }

  async #unlock(cover: Manifest): Promise<{ readonly key?: BackupKey; readonly manifest: Manifest }> {
    const { passphraseFile } = this
    if (cover.encrypted === undefined) return { manifest: cover }
    if (passphraseFile === undefined) throw backupError(`the backup ${cover.id} is encrypted: give its passphrase with --passphrase-file`)
    const key = await BackupKey.of(passphraseFile, cover.encrypted.salt)
    const manifest = await uncover(cover, key)
    if (manifest === undefined) throw wrongPassphrase(passphraseFile)
    return { key, manifest }
  }

  /** The snapshots and their backups, oldest first. */
  async #snapshots(): Promise<readonly (Listed & { readonly snapshot: string })[]> {
    const snapshots = v.parse(Snapshots, await this.#restic(['snapshots', '--json', '--no-lock', '--tag', TAG])) ?? []
    const listed = snapshots.flatMap(({ id: snapshot, tags }) => {
      const pairs = new URLSearchParams(tags.join('&'))
      const [name, cluster, series, order] = ['name', 'cluster', 'series', 'order'].map((key) => pairs.get(key) ?? undefined)
      const origin = cluster && series ? { cluster, series, ancestors: pairs.getAll('from') } : undefined
      const parsed = v.safeParse(SummaryTag, pairs.get('summary'))
      const summary = parsed.success ? parsed.output : undefined
      return tags.filter((tag) => ID.test(tag)).map((id) => ({ id, order, snapshot, cluster: name, origin, summary }))
    })
    return inOrder(listed)
  }

  /** Pruning excludes all other jobs, and restic before 0.16 cannot wait for a lock. */
  async #whenUnlocked(args: readonly string[], cwd?: string): Promise<void> {
    const { clock = systemClock, signal } = this.#options
    let unexplained = 0
    // It is bounded by `LOCK_TRIES`.
    for (let tries = 1; ; tries++) {
      const failure = await this.#restic(args, cwd).then(() => undefined, asError)
      if (failure === undefined) return
      // `unlock` removes only the locks of processes that have ended.
      const locks = await this.#restic(['unlock'])
        .then(() => this.#restic(['list', 'locks', '--no-lock', '--quiet']))
        .catch(() => Promise.reject(signal.reason ?? failure))
      const isLocked = locks.trim() !== ''
      // The other job may have ended just now, so one failure without a lock is forgiven.
      if (tries === LOCK_TRIES || (!isLocked && ++unexplained > 1)) throw failure
      if (isLocked) await sleep(clock, LOCK_RETRY_MS, signal)
    }
  }

  /** The repository goes by the environment, since other users can read the arguments of a process. */
  async #restic(args: readonly string[], cwd?: string): Promise<string> {
    const { environment, onWait, signal, work } = this.#options
    const { RESTIC_REPOSITORY_FILE: _, ...given } = { ...process.env, ...environment }
    const env = { RESTIC_CACHE_DIR: join(work, 'restic-cache'), ...given, RESTIC_REPOSITORY: this.repository }
    using _waiting = onWait?.(`${this.name} (restic ${args[0]})`, TRANSFERS.includes(args[0] ?? '') ? 'transfer' : 'answer')
    return await new Promise((resolve, reject) => {
      execFile('restic', args, { cwd, env, signal, killSignal: 'SIGINT', maxBuffer: 256 << 20 }, (error, output, complaint) => {
        if (error === null) return resolve(output)
        const why = isSystemError(error, 'ENOENT') ? 'it is not installed on the machine of the node' : complaint.trim().slice(-600)
        reject(signal.reason ?? backupError(`restic ${args[0]} has failed: ${withoutPasswords(why)}`))
      }).stdin?.end()
    })
  }
}

export async function newScratch(work: string): Promise<string> {
  await mkdir(join(work, 'scratch'), { recursive: true, mode: 0o700 })
  return mkdtemp(join(work, 'scratch', 'open-'))
}

/** The backups of a directory, oldest first. */
export async function listedIn(directory: string): Promise<readonly Listed[]> {
  const listed: Listed[] = []
  for (const id of await idsIn(directory)) {
    const { cluster, order, origin } = (await readManifest(directory, id).catch(() => undefined)) ?? {}
    listed.push({ id, order, cluster, origin })
  }
  return inOrder(listed)
}

/** Deletes the bases that were kept for restic, unless they are `wanted`: at once those of a schedule, and others when they are too old to build on. */
export async function deleteUnusedBases(work: string, wanted: readonly string[], nowMs: number): Promise<void> {
  for (const name of (await readdir(work).catch(ignoring('ENOENT'))) ?? []) {
    const [isStaging, isOfSchedule] = STAGING.exec(name) ?? []
    const path = join(work, name)
    if (isStaging && !wanted.includes(path) && (isOfSchedule || Math.abs(nowMs - (await stat(path)).mtimeMs) > BASE_MS))
      await rm(path, { recursive: true, force: true })
  }
}
