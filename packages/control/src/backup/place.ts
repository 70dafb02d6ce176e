import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { isAbsolute, join } from 'node:path'
import { asError, isSystemError } from '@dwcp/base'
import * as v from 'valibot'
import { backupError } from '../errors.js'
import { damaged, idsIn, readManifest, unpack } from './directory.js'
import { ID, type Manifest, timeOf } from './manifest.js'

const RESTIC = 'restic:'
const TAG = 'dwcp'
const Snapshots = v.pipe(v.string(), v.parseJson(), v.nullable(v.array(v.object({ id: v.string(), tags: v.array(v.string()) }))))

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
  readonly scratch: string
  /** Verifies a part, and gives the path of its content. */
  file(name: string): Promise<string>
}

interface PlaceOptions {
  /** The directory for temporary files, and for the bases of what goes to restic. */
  readonly work: string
  /** What restic gets besides the environment of this process. */
  readonly environment?: Readonly<Record<string, string>> | undefined
  readonly signal: AbortSignal
}

/** Where backups are kept: a directory, or a restic repository in which each snapshot has one backup and its bases. */
export class Place {
  /** What may be shown and recorded of it. */
  readonly name: string
  /** The directory in which a backup is written. */
  readonly directory: string
  readonly repository: string | undefined
  readonly #options: PlaceOptions

  constructor(place: string, options: PlaceOptions) {
    if (!isPlace(place)) throw backupError('give the absolute path of a directory, or restic: and a repository')
    this.name = withoutPasswords(place)
    this.repository = isAbsolute(place) ? undefined : place.slice(RESTIC.length)
    this.directory = this.repository === undefined ? place : join(options.work, `restic-${hash('sha256', this.name).slice(0, 16)}`)
    this.#options = options
  }

  /** Oldest first. */
  async ids(): Promise<readonly string[]> {
    return this.repository === undefined ? idsIn(this.directory) : [...(await this.#snapshots()).keys()].sort()
  }

  /** Like `ids`, but before this node's first backup it tries to make the repository, which restic refuses if there is one. */
  async prepare(): Promise<readonly string[]> {
    // Asking first is no way: restic asks for a missing bucket again and again, for a quarter of an hour.
    if (this.repository === undefined || (await idsIn(this.directory)).length > 0) return this.ids()
    const refusal = await this.#restic(['init']).then(() => undefined, asError)
    return this.ids().catch((error: unknown) => {
      // Where no repository could be made, as without a password, only `init` has said why.
      throw refusal === undefined || refusal.message.includes('already') ? error : refusal
    })
  }

  async upload(id: string): Promise<void> {
    await this.#restic(['backup', '--quiet', '--tag', TAG, '--tag', id, '--', ...(await idsIn(this.directory))], this.directory)
  }

  async forgetAllBut(count: number): Promise<void> {
    // This removes only the locks of processes that have ended.
    await this.#restic(['unlock'])
    await this.#restic(['forget', '--quiet', '--tag', TAG, '--group-by', '', '--keep-last', String(count), '--prune'])
  }

  /** Opens the last backup that was complete at `at`. It never passes over a damaged one, which would lose data unnoticed. */
  async open(at: string | undefined): Promise<OpenBackup> {
    const { signal, work } = this.#options
    const atMs = at === undefined ? Number.POSITIVE_INFINITY : Date.parse(at)
    if (Number.isNaN(atMs)) throw backupError('write the time like 2030-01-31T12:00:00Z')
    const ids = await this.ids()
    const id = ids.findLast((one) => Date.parse(timeOf(one)) <= atMs)
    if (id === undefined) throw backupError(`${this.name} has no backup${ids[0] ? ` before ${at}: its first is of ${timeOf(ids[0])}` : ''}`)
    const scratch = await newScratch(work)
    const dispose = (): Promise<void> => rm(scratch, { recursive: true, force: true })
    try {
      const root = this.repository === undefined ? this.directory : join(scratch, 'restic')
      if (this.repository !== undefined) await this.#restic(['restore', (await this.#snapshots()).get(id) ?? id, '--target', root])
      const manifest = await readManifest(root, id)
      const parts = new Map(manifest.parts.map((part) => [part.name, part]))
      const files = new Map<string, Promise<string>>()
      const file = (name: string): Promise<string> => {
        const part = parts.get(name)
        const path = files.get(name) ?? (part ? unpack(root, id, part, scratch, signal) : Promise.reject(damaged(id, `it has no ${name}`)))
        files.set(name, path)
        return path
      }
      return { manifest, scratch, file, [Symbol.asyncDispose]: dispose }
    } catch (error) {
      await dispose()
      throw error
    }
  }

  /** The snapshot of each backup. */
  async #snapshots(): Promise<ReadonlyMap<string, string>> {
    const snapshots = v.parse(Snapshots, await this.#restic(['snapshots', '--json', '--no-lock', '--tag', TAG])) ?? []
    return new Map(snapshots.flatMap(({ id, tags }) => tags.filter((tag) => ID.test(tag)).map((tag) => [tag, id] as const)))
  }

  /** The repository goes by the environment, since other users can read the arguments of a process. */
  #restic(args: readonly string[], cwd?: string): Promise<string> {
    const { environment, signal, work } = this.#options
    const { RESTIC_REPOSITORY_FILE: _, ...given } = { ...process.env, ...environment }
    const env = { RESTIC_CACHE_DIR: join(work, 'restic-cache'), ...given, RESTIC_REPOSITORY: this.repository }
    return new Promise((resolve, reject) => {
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
