// Each snapshot is the archive of a machine in a file `STATE.NAME.snapshot`, with only what differs from the one that its `since` names.
// Deleting it renames it to `STATE.deleted`, which stays while others need it. So each step is one rename, and there is no index.
import { open, readdir, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { ignoring, isSystemError, writeAll } from '@dwcp/base'
import { isDwcpError, type Snapshot, type StoredBytes, type WorkloadId } from '@dwcp/interface'
import { type ArchiveHead, ArchiveReader } from './archive-format.js'
import { bytesOfFile } from './snapshot-content.js'

/** A file in the folder of a machine's snapshots. */
export interface Link {
  readonly path: string
  readonly state: string
  /** Undefined if the snapshot is deleted. */
  readonly name: string | undefined
  /** Undefined if it cannot be read. */
  readonly head: ArchiveHead | undefined
  readonly sizeBytes: number
  readonly usedMs: number
}

export const STATE: RegExp = /^[0-9a-f-]{36}$/
export const NAME: RegExp = /^\w[\w.-]{0,63}$/
const FILE = /^([0-9a-f-]{36})\.(?:(.+)\.snapshot|deleted)$/
/** A file is synced in such steps, since the log of a workload may be on the same disk. */
export const STEP_BYTES: number = 8 << 20

export const fileNameOf = (state: string, name?: string): string => (name === undefined ? `${state}.deleted` : `${state}.${name}.snapshot`)
export const namesIn = async (folder: string): Promise<readonly string[]> => (await readdir(folder).catch(ignoring('ENOENT'))) ?? []
export const setUsed = (path: string, usedMs: number): Promise<void> => utimes(path, new Date(usedMs), new Date(usedMs))
export const isDamage = (error: unknown): boolean => isDwcpError(error, 'ERR_MIGRATION_STATE_INVALID') || isSystemError(error, 'EIO')

/** Writes a file and syncs it. `reserve` is called after each step. */
export async function writeInSteps(
  path: string,
  content: AsyncIterable<Uint8Array>,
  { reserve, signal }: { readonly reserve: (writtenBytes: number) => Promise<void>; readonly signal: AbortSignal },
): Promise<void> {
  await using file = await open(path, 'w', 0o600)
  let writtenBytes = 0
  let syncedBytes = 0
  for await (const bytes of content) {
    signal.throwIfAborted()
    await writeAll(file, bytes)
    writtenBytes += bytes.length
    if (writtenBytes - syncedBytes < STEP_BYTES) continue
    syncedBytes = writtenBytes
    await file.datasync()
    await reserve(writtenBytes)
  }
  await file.sync()
}

/** Reads all of a file, and compares it with its digest. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function verifyFile(bytes: StoredBytes, signal: AbortSignal): Promise<ArchiveHead> {
  await using archive = await ArchiveReader.open(bytes)
  for await (const _ of archive.placedPieces()) signal.throwIfAborted()
  await archive.finish()
  return archive.head
}

export async function linksIn(folder: string): Promise<readonly Link[]> {
  const links: Link[] = []
  for (const file of await namesIn(folder)) {
    const [, state, name] = FILE.exec(file) ?? []
    const path = join(folder, file)
    // A listing waits for no deletion.
    const status = await stat(path).catch(ignoring('ENOENT'))
    if (state === undefined || status === undefined) continue
    const head = await readHead(path).catch((error: unknown) => {
      if (isDamage(error) || isSystemError(error, 'ENOENT')) return undefined
      throw error
    })
    links.push({ path, state, name, head, sizeBytes: status.size, usedMs: Math.round(status.mtimeMs) })
  }
  return links
}

async function readHead(path: string): Promise<ArchiveHead> {
  await using archive = await ArchiveReader.open(bytesOfFile(path))
  return archive.head
}

/** A snapshot after those on which it builds, as far as they are there. */
export function chainOf(link: Link, links: readonly Link[]): readonly Link[] {
  const chain: Link[] = []
  for (let next: Link | undefined = link; next && !chain.includes(next); next = links.find(({ state }) => state === chain[0]?.head?.since))
    chain.unshift(next)
  return chain
}

export function problemOf([first]: readonly Link[]): string | undefined {
  if (first?.head === undefined) return `${first?.path} cannot be read`
  return first.head.since === undefined ? undefined : `the file on which ${first.path} builds is missing`
}

/** The room of a deleted snapshot counts for the oldest one that still needs it. */
export function describe(links: readonly Link[], id: WorkloadId | undefined, damage: ReadonlyMap<string, string>): readonly Snapshot[] {
  const workload = id ?? links.find(({ head }) => head?.snapshot)?.head?.snapshot?.workload
  const takenMsOf = ({ head, usedMs }: Link): number => head?.snapshot?.takenMs ?? usedMs
  const counted = new Set<Link>()
  return links
    .toSorted((one, other) => takenMsOf(one) - takenMsOf(other))
    .flatMap((link) => {
      const { head, name, usedMs } = link
      if (name === undefined || workload === undefined) return []
      const chain = chainOf(link, links)
      const own = chain.filter((one) => one === link || (one.name === undefined && !counted.has(one)))
      for (const one of own) counted.add(one)
      const storedBytes = own.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
      const { description, identity = '' } = head?.snapshot ?? {}
      const problem = problemOf(chain) ?? chain.flatMap(({ state }) => damage.get(state) ?? [])[0]
      return { workload, name, description, takenMs: takenMsOf(link), usedMs, identity, storedBytes, problem }
    })
}
