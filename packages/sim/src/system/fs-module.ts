// `node:fs` and `node:fs/promises` over the files of a simulated process.
import { EventEmitter } from 'node:events'
import { constants, type PathLike } from 'node:fs'
import { Readable } from 'node:stream'
import { type Context, orMissing } from './context.js'
import { type FileName, resolvePath } from './file-table.js'
import { PAGE_BYTES } from './inode.js'
import { Stats } from './stats.js'
import { fileError } from './system-error.js'

type Data = string | ArrayBufferView
type Position = number | bigint | null | undefined
type Range = [offset?: number | null | ReadOptions, length?: number, position?: Position]
type Encoding = BufferEncoding | { readonly encoding?: BufferEncoding | null } | undefined

interface ReadOptions {
  readonly buffer?: ArrayBufferView
  readonly offset?: number
  readonly length?: number | undefined
  readonly position?: Position
}

interface WriteOptions {
  readonly flag?: string
  readonly mode?: number
  readonly flush?: boolean
}

interface RemoveOptions {
  readonly force?: boolean
  readonly recursive?: boolean
}

interface StreamOptions {
  readonly start?: number
  readonly end?: number
  readonly highWaterMark?: number
  readonly autoClose?: boolean
}

/** The calls that wait while the writes of a disk hang. */
const WRITING = /^(write|ftruncate|mkdir|mkdtemp|rename|link|unlink|rmdir|rm|copyFile|writeFile|appendFile)$/

export const bytesOf = (data: Data): Uint8Array =>
  typeof data === 'string' ? Buffer.from(data) : new Uint8Array(data.buffer, data.byteOffset, data.byteLength)

/** Reads the arguments of `read` and `write`, which have several forms. */
function rangeOf(data: Data, [first, ...rest]: Range): readonly [Uint8Array, number | undefined] {
  const [length, position] = rest
  const given = typeof first === 'object' && first !== null ? first : { offset: first ?? 0, length, position }
  const at = typeof data === 'string' && typeof first !== 'object' ? first : given.position
  const offset = typeof data === 'string' ? 0 : (given.offset ?? 0)
  const end = typeof data === 'string' || given.length === undefined ? undefined : offset + given.length
  return [bytesOf(data).subarray(offset, end), at === undefined || at === null || at < 0 ? undefined : Number(at)]
}

/** The calls as they are without time. Both modules are made of them. */
function callsOf({ files, random, thread }: Context) {
  const { disk } = thread.host
  const withFile = <Result>(name: FileName, flag: string, mode: number | undefined, use: (fd: number) => Result): Result => {
    if (typeof name === 'number') return use(name)
    const fd = files.open(name, flag, mode)
    try {
      return use(fd)
    } finally {
      files.close(fd)
    }
  }
  const stat = (name: FileName, options?: { bigint?: boolean; throwIfNoEntry?: boolean }): Stats | undefined => {
    if (options?.throwIfNoEntry === false && typeof name !== 'number' && !files.exists(name)) return undefined
    const stats = new Stats(files.inode(name, 'stat'))
    return options?.bigint ? stats.widen() : stats
  }
  const readFile = (name: FileName, options?: Encoding): Buffer | string =>
    withFile(name, 'r', undefined, (fd) => {
      const room = Buffer.allocUnsafeSlow(files.inode(fd, 'fstat').sizeBytes)
      const bytes = room.subarray(0, files.read(fd, room, undefined))
      const encoding = typeof options === 'string' ? options : options?.encoding
      return encoding ? bytes.toString(encoding) : bytes
    })
  const writeFile = (name: FileName, data: Data, { flag = 'w', mode }: WriteOptions = {}): void =>
    withFile(name, flag, mode, (fd) => {
      for (let rest = bytesOf(data); rest.length > 0;) rest = rest.subarray(files.write(fd, rest, undefined))
    })
  const rm = (path: PathLike, { force, recursive }: RemoveOptions = {}): void => {
    if (force && !files.exists(path)) return
    const { entries } = files.inode(path, 'lstat')
    if (entries && !recursive) throw Object.assign(fileError('EISDIR', 'rm', String(path)), { code: 'ERR_FS_EISDIR' })
    for (const name of [...(entries?.keys() ?? [])]) rm(`${resolvePath(path)}/${name}`, { recursive: true })
    files.remove(path, entries ? 'rmdir' : 'unlink')
  }
  const readdir = (path: PathLike, options?: { withFileTypes?: boolean; recursive?: boolean }): readonly unknown[] => {
    const entries = files.readdir(path)
    if (options?.recursive) return [...disk.walk(resolvePath(path))].map(([below]) => below.slice(resolvePath(path).length + 1))
    return entries.map(([name, inode]) => (options?.withFileTypes ? new Stats(inode, name) : name))
  }
  return {
    open: (path: PathLike, flags?: string | number, mode?: number) => files.open(path, flags, mode),
    close: (fd: number) => files.close(fd),
    read: (fd: number, into: ArrayBufferView, ...range: Range) => files.read(fd, ...rangeOf(into, range)),
    write: (fd: number, data: Data, ...range: Range) => files.write(fd, ...rangeOf(data, range)),
    ftruncate: (fd: number, sizeBytes?: number) => files.truncate(fd, sizeBytes),
    stat,
    fstat: stat,
    lstat: stat,
    statfs: (path: PathLike) =>
      files.inode(path, 'statfs') && { bsize: PAGE_BYTES, blocks: disk.capacityPages, bavail: disk.freePages, bfree: disk.freePages },
    access: (path: PathLike) => void files.inode(path, 'access'),
    realpath: (path: PathLike) => files.inode(path, 'realpath') && resolvePath(path),
    chmod(name: FileName, mode: number) {
      const inode = files.inode(name, 'chmod')
      inode.mode = (inode.mode & constants.S_IFMT) | mode
    },
    utimes(name: FileName, _read: unknown, written: Date | number) {
      files.inode(name, 'utime').changedMs = typeof written === 'number' ? 1000 * written : written.getTime()
    },
    readdir,
    mkdir: (path: PathLike, options?: { recursive?: boolean; mode?: number }) => files.mkdir(path, options),
    mkdtemp(prefix: string) {
      const path = `${prefix}${random.uint32().toString(36).padStart(6, '0').slice(-6)}`
      return files.mkdir(path, { mode: 0o700 }) ?? path
    },
    rename: (from: PathLike, to: PathLike) => files.rename(from, to),
    link: (from: PathLike, to: PathLike) => files.link(from, to),
    unlink: (path: PathLike) => files.remove(path, 'unlink'),
    rmdir: (path: PathLike) => files.remove(path, 'rmdir'),
    rm,
    readFile,
    writeFile,
    appendFile: (name: FileName, data: Data, options?: WriteOptions) => writeFile(name, data, { flag: 'a', ...options }),
    copyFile: (from: PathLike, to: PathLike, mode = 0) =>
      writeFile(to, readFile(from), {
        flag: mode & constants.COPYFILE_EXCL ? 'wx' : 'w',
        mode: files.inode(from, 'copyfile').mode & 0o777,
      }),
  }
}

type Calls = ReturnType<typeof callsOf>

const costOf = ({ thread }: Context, values: readonly unknown[]): number => {
  const { fileByte, fileCall } = thread.simulation.costs
  return fileCall + (ArrayBuffer.isView(values[1]) ? fileByte * values[1].byteLength : 0)
}

/** `node:fs` */
export function fsOf(context: Context): object {
  const { blocking, files, resources, thread } = context
  const { disk } = thread.host
  const wait = (begin: (done: (error?: Error) => void) => void): void => {
    // Other threads go on to the end of their event, and only then stand still.
    if (blocking === undefined) begin(thread.block())
    else blocking.wait(begin)
  }
  const timed = Object.entries(callsOf(context)).map(([name, call]) => {
    const isWriting = WRITING.test(name)
    const callSync = (...values: unknown[]): unknown => {
      const run = (): unknown => {
        thread.spend(costOf(context, values))
        if (isWriting && disk.hangs === 'writes') disk.whenResumed(thread.block())
        return Reflect.apply(call, undefined, values)
      }
      return blocking ? blocking.call(run) : run()
    }
    return [`${name}Sync`, callSync]
  })
  const fsyncSync = (fd: number): void => wait((done) => disk.sync(files.inode(fd, 'fsync'), done))
  const watch = (path: PathLike, _options: object, listener: () => void): EventEmitter => {
    const notify = (): void => thread.post('io', () => disk.watchers.has(notify) && listener())
    const watcher = { release: (): void => void (disk.watchers.delete(notify), resources.delete(watcher)) }
    disk.watchers.set(notify, files.inode(path, 'watch'))
    resources.add(watcher)
    return Object.assign(new EventEmitter(), { close: watcher.release })
  }
  return {
    ...Object.fromEntries(timed),
    constants,
    fsyncSync,
    fdatasyncSync: fsyncSync,
    existsSync: (path: PathLike) => files.exists(path),
    createReadStream: (path: PathLike, options?: StreamOptions) => readStream(() => new Promises(context).open(path), options),
    watch,
  }
}

/** `node:fs/promises`. What Node does in several calls takes several here, so that a process can end between them. */
export function fsPromisesOf(context: Context): object {
  const promises = new Promises(context)
  const writeFile = async (path: PathLike, data: Data | AsyncIterable<Data>, options: WriteOptions = {}): Promise<void> => {
    const file = await promises.open(path, options.flag ?? 'w', options.mode)
    try {
      await file.writeFile(data)
      if (options.flush) await file.sync()
    } finally {
      await file.close()
    }
  }
  const rm = async (path: PathLike, options: RemoveOptions = {}): Promise<void> => {
    const names = options.recursive && context.files.exists(path) ? context.files.inode(path, 'lstat').entries?.keys() : undefined
    await Promise.all([...(names ?? [])].map((name) => rm(`${resolvePath(path)}/${name}`, { recursive: true, force: true })))
    await promises.call('rm', path, options)
  }
  const plain = Object.keys(promises.calls).map((name) => [name, (...values: unknown[]) => promises.call(name, ...values)])
  return {
    ...Object.fromEntries(plain),
    constants,
    open: (path: PathLike, flags?: string | number, mode?: number) => promises.open(path, flags, mode),
    writeFile,
    appendFile: (path: PathLike, data: Data, options?: WriteOptions) => writeFile(path, data, { flag: 'a', ...options }),
    rm,
  }
}

class Promises {
  readonly context: Context
  readonly calls: Calls

  constructor(context: Context) {
    this.context = context
    this.calls = callsOf(context)
  }

  call(name: string, ...values: unknown[]): Promise<unknown> {
    const { pool, thread } = this.context
    const { disk } = thread.host
    const run = (): unknown => Reflect.apply(Reflect.get(this.calls, name), undefined, values)
    return pool.run(thread, costOf(this.context, values), function attempt(done) {
      if ((disk.hangs === 'writes' && WRITING.test(name)) || disk.hungPaths?.test(String(values[0]))) disk.whenResumed(() => attempt(done))
      else done(run)
    })
  }

  sync(fd: number): Promise<void> {
    const { files, pool, thread } = this.context
    const inode = files.inode(fd, 'fsync')
    const raise = (error?: Error): void => {
      if (error) throw error
    }
    return pool.run(
      thread,
      costOf(this.context, []),
      (done) => thread.isDead || thread.host.disk.sync(inode, (error) => done(() => raise(error))),
    )
  }

  async open(path: PathLike, flags?: string | number, mode?: number): Promise<FileHandle> {
    const handle = new FileHandle(this, Number(await this.call('open', path, flags, mode)))
    return Object.assign(handle, pickMissing(this.context.thread))
  }
}

/** The methods of Node's `FileHandle` that the one below lacks. */
function pickMissing(thread: Context['thread']): object {
  const { chown, createWriteStream, readLines, readv, writev } = orMissing<Record<string, unknown>>(thread, 'FileHandle', {})
  return { chown, createWriteStream, readLines, readv, writev }
}

class FileHandle {
  fd: number
  readonly #promises: Promises
  readonly #pending = new Set<Promise<unknown>>()
  #closed: Promise<unknown> | undefined

  constructor(promises: Promises, fd: number) {
    this.#promises = promises
    this.fd = fd
  }

  async read(first: ArrayBufferView | ReadOptions = {}, ...range: Range): Promise<{ buffer: ArrayBufferView; bytesRead: number }> {
    const buffer = ArrayBuffer.isView(first) ? first : (first.buffer ?? Buffer.alloc(16_384))
    const [bytes, position] = rangeOf(buffer, ArrayBuffer.isView(first) ? range : [first])
    return { buffer, bytesRead: Number(await this.#call('read', bytes, { position })) }
  }

  async write(buffer: Data, ...range: Range): Promise<{ buffer: Data; bytesWritten: number }> {
    const [bytes, position] = rangeOf(buffer, range)
    return { buffer, bytesWritten: Number(await this.#call('write', bytes, { position })) }
  }

  async writeFile(data: Data | AsyncIterable<Data>): Promise<void> {
    for await (const piece of typeof data === 'string' || ArrayBuffer.isView(data) ? [data] : data)
      for (let rest = bytesOf(piece); rest.length > 0;) rest = rest.subarray((await this.write(rest)).bytesWritten)
  }

  appendFile = (data: Data): Promise<void> => this.writeFile(data)
  readFile = (options?: Encoding): Promise<unknown> => this.#call('readFile', options)
  stat = (options?: object): Promise<unknown> => this.#call('fstat', options)
  truncate = (sizeBytes?: number): Promise<unknown> => this.#call('ftruncate', sizeBytes)
  chmod = (mode: number): Promise<unknown> => this.#call('chmod', mode)
  utimes = (read: unknown, written: unknown): Promise<unknown> => this.#call('utimes', read, written)
  sync = (): Promise<unknown> => this.#call('fsync')
  datasync = (): Promise<unknown> => this.#call('fsync')
  createReadStream = (options?: StreamOptions): Readable => readStream(async () => this, options)

  /** As in Node, closing waits for the calls that are under way. */
  async close(): Promise<void> {
    const close = (): Promise<unknown> => {
      const { fd } = this
      this.fd = -1
      return this.#promises.call('close', fd)
    }
    await (this.#closed ??= this.#pending.size === 0 ? close() : Promise.allSettled(this.#pending).then(close))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #call(name: string, ...values: unknown[]): Promise<unknown> {
    if (this.fd < 0) throw Object.assign(new Error('file closed'), { code: 'EBADF', syscall: name })
    const call = name === 'fsync' ? this.#promises.sync(this.fd) : this.#promises.call(name, this.fd, ...values)
    this.#pending.add(call)
    try {
      return await call
    } finally {
      this.#pending.delete(call)
    }
  }
}

function readStream(open: () => Promise<FileHandle>, options: StreamOptions = {}): Readable {
  const { start, end = Number.POSITIVE_INFINITY, highWaterMark = 65_536, autoClose = true } = options
  async function* pieces(): AsyncGenerator<Buffer> {
    const file = await open()
    try {
      for (let at = start ?? 0; at <= end;) {
        const room = Buffer.allocUnsafeSlow(Math.min(highWaterMark, end + 1 - at))
        const { bytesRead } = await file.read(room, { position: start === undefined ? null : at })
        if (bytesRead === 0) return
        at += bytesRead
        yield room.subarray(0, bytesRead)
      }
    } finally {
      if (autoClose) await file.close()
    }
  }
  return Readable.from(pieces(), { objectMode: false })
}
