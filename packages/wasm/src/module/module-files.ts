import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { type FileHandle, link, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { isSystemError, KeyedSerialQueue, syncDirectory, writeAll } from '@dwcp/base'
import { invalidState } from '../errors.js'
import { readSharedModule } from './buffers.js'
import { programDigest } from './shared-modules.js'

/** A smaller module stays in its image, since a file of its own would cost more than it saves. */
export const SHARED_MODULE_BYTES: number = 256 << 10
/** Engines compile no longer module. */
const MODULE_BYTES_MAX = 1 << 30

/** The name has the length, so that a file which was cut is noticed without reading it. */
export const newModuleName = (module: Uint8Array): string => `${randomUUID()}.${module.length}.module`

/** The length that the file of a module must have. Former versions did not note it. */
export const moduleBytesOf = (name: string): number => Number(/\.(\d+)\.module$/.exec(name)?.[1] ?? 0)

/**
 * Stores each module of a directory once. Each copy of a workload has a name of its own for it, which is a hard link. So the file system
 * counts the users of a module through any crash, and frees it with the last one. Where links cannot be made, each copy has a file.
 */
export class ModuleFiles {
  readonly #directory: string
  /** The digest of the program in each file that was synced, by its name. */
  readonly #programs = new Map<string, string>()
  readonly #turns = new KeyedSerialQueue<string>()

  constructor(directory: string) {
    this.#directory = directory
  }

  /** Notes a file that an earlier process has stored. */
  note(name: string, program: string): void {
    this.#programs.set(name, program)
  }

  /** Stores a module under a new name. The caller syncs the directory. If the stored one is damaged, that mends it for all its users. */
  add(name: string, module: Uint8Array): Promise<void> {
    const program = programDigest(module)
    return this.#turns.run(program, async () => {
      const isLinked = await this.#link(name, program)
      await this.#fill(name, isLinked ? 'r+' : 'wx', module)
      this.note(name, program)
    })
  }

  /** Gives a damaged or deleted file its module again, for all its users. @returns false if it is intact, or no longer used */
  mend(name: string, module: Uint8Array): Promise<boolean> {
    const program = programDigest(module)
    return this.#turns.run(program, async () => {
      if (this.#programs.get(name) !== program) return false
      if (existsSync(join(this.#directory, name))) return this.#fill(name, 'r+', module)
      await this.#fill(name, (await this.#link(name, program)) ? 'r+' : 'wx', module)
      await syncDirectory(this.#directory)
      return true
    })
  }

  /** The module with this SHA-256, if it is stored here and intact. */
  async find(sha256: string): Promise<Uint8Array | undefined> {
    const [name, program] = [...this.#programs].findLast(([, one]) => one.split(';', 1)[0] === `sha-256:${sha256}`) ?? []
    // The check of the copies reports a file that cannot be read.
    const module = name === undefined ? undefined : await readModuleFile(join(this.#directory, name)).catch(() => undefined)
    return module && programDigest(module) === program ? module : undefined
  }

  /** Deletes a file of the directory, which need not be that of a module. */
  remove(name: string): Promise<void> {
    const program = this.#programs.get(name)
    const remove = (): Promise<void> => rm(join(this.#directory, name), { force: true })
    this.#programs.delete(name)
    // A repair that is under way must not bring the file back.
    return program === undefined ? remove() : this.#turns.run(program, remove)
  }

  /** Writing in place is safe, since no byte that is right gets another value. @returns whether it had to write */
  async #fill(name: string, flags: 'r+' | 'wx', module: Uint8Array): Promise<boolean> {
    await using file = await open(join(this.#directory, name), flags, 0o600)
    const isIntact = flags === 'r+' && (await hasContent(file, module))
    if (!isIntact) await writeAll(file, module, 0).then(() => file.truncate(module.length))
    // A process that has crashed may have mended it without a sync.
    await file.datasync()
    return !isIntact
  }

  /** Takes the newest name first, since the file of an older one may have as many links as it can have. */
  async #link(name: string, program: string): Promise<boolean> {
    for (const [other] of [...this.#programs].filter(([, one]) => one === program).toReversed()) {
      try {
        await link(join(this.#directory, other), join(this.#directory, name))
        return true
      } catch (error) {
        // If the disk is at fault, writing the file says so.
        if (!isSystemError(error, 'ENOENT')) return false
      }
    }
    return false
  }
}

/** Reads a file that has only a module. The caller verifies it. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function readModuleFile(path: string): Promise<Uint8Array> {
  await using file = await open(path, 'r')
  return await readWhole(file)
}

async function readWhole(file: FileHandle): Promise<Uint8Array> {
  const { size } = await file.stat()
  if (size > MODULE_BYTES_MAX) throw invalidState('its module has changed')
  return readSharedModule(file, size)
}

/** A sector that cannot be read is mended by writing it. */
const hasContent = (file: FileHandle, module: Uint8Array): Promise<boolean> =>
  readWhole(file).then(
    (found) => Buffer.compare(found, module) === 0,
    () => false,
  )
