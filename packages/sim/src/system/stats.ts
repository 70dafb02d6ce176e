import { constants } from 'node:fs'
import { type Inode, PAGE_BYTES } from './inode.js'

/** Node's `Stats`, and with a name its `Dirent`. */
export class Stats {
  name: string | undefined
  readonly dev: number = 1
  readonly uid: number = 0
  readonly ino: number
  readonly mode: number | bigint
  readonly nlink: number
  readonly size: number
  readonly blocks: number
  readonly mtimeMs: number | bigint
  readonly ctimeMs: number

  constructor({ changedMs, entries, links, mode, number, pages, sizeBytes }: Inode, name?: string) {
    this.name = name
    this.ino = number
    this.mode = mode
    this.nlink = links
    this.size = entries ? PAGE_BYTES : sizeBytes
    this.blocks = 8 * pages
    this.mtimeMs = changedMs
    this.ctimeMs = changedMs
  }

  get mtime(): Date {
    return new Date(Number(this.mtimeMs))
  }

  /** Gives the form that the option `bigint` asks for. */
  widen(): this {
    const nanoseconds = BigInt(Math.floor(Number(this.mtimeMs))) * 1_000_000n
    for (const [key, value] of Object.entries(this)) if (typeof value === 'number') Reflect.set(this, key, BigInt(Math.floor(value)))
    return Object.assign(this, { mtimeNs: nanoseconds, ctimeNs: nanoseconds })
  }

  isFile(): boolean {
    return this.#is(constants.S_IFREG)
  }

  isDirectory(): boolean {
    return this.#is(constants.S_IFDIR)
  }

  isSocket(): boolean {
    return this.#is(constants.S_IFSOCK)
  }

  isSymbolicLink(): boolean {
    return false
  }

  isFIFO(): boolean {
    return false
  }

  #is(type: number): boolean {
    return (Number(this.mode) & constants.S_IFMT) === type
  }
}
