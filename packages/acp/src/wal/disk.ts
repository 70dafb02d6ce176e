import { isArrayBuffer } from 'node:util/types'
import { Worker } from 'node:worker_threads'
import { asError, BUSY_CODES, isSystemError, RENAME_PAUSES_MS, system } from '@dwcp/base'
import type { SyncWriter } from '@dwcp/native-rdma/file'

/**
 * One step of file work. A thread runs the steps of a list in order until one fails. The buffer of written bytes is transferred, so the
 * caller can no longer use it. Bytes in shared memory are not transferred, but must not change until the list is done.
 */
export type DiskStep =
  | readonly ['create', path: string]
  | readonly ['open', path: string]
  | readonly ['write', file: number, bytes: Uint8Array, atBytes: number]
  /** Syncs a file's content and length. */
  | readonly ['sync', file: number]
  | readonly ['truncate', file: number, lengthBytes: number]
  | readonly ['close', file: number]
  | readonly ['rename', from: string, to: string]
  | readonly ['remove', path: string]
  | readonly ['syncDirectory', path: string]

export interface Disk {
  /** Resolves with the result of the last step: a file descriptor for `create` and `open`. Rejects with errors of the file system. */
  run(steps: readonly DiskStep[]): Promise<number>
  close(): Promise<void>
}

/** `thread` writes the log itself, and commits wait for it. `aside` writes everything large. A test may use one for both. */
export interface Disks {
  readonly thread: Disk
  readonly aside: Disk
}

export const isFull = (error: unknown): boolean => isSystemError(error, 'ENOSPC', 'EDQUOT')

/**
 * The code of the thread. It is a text, so that it also works when a bundler moves this module. Node's own pool has only four threads, and
 * a slow DNS lookup there would delay every commit.
 */
const THREAD = `
const fs = require('node:fs')
const { isArrayBuffer } = require('node:util/types')
const { parentPort, workerData } = require('node:worker_threads')
// On Windows a virus scanner may hold a file for a moment. This waits for it as renameOver does.
function whenFree(act) {
  for (const pauseMs of workerData.replacesOpenFiles ? [] : ${JSON.stringify(RENAME_PAUSES_MS)}) {
    try {
      return act()
    } catch (error) {
      if (!${JSON.stringify(BUSY_CODES)}.includes(error.code)) throw error
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs)
  }
  return act()
}
const steps = {
  create: (path) => fs.openSync(path, 'w+', 0o600),
  open: (path) => whenFree(() => fs.openSync(path, 'r+')),
  write(file, bytes, at) {
    for (let done = 0; done < bytes.length; ) done += fs.writeSync(file, bytes, done, bytes.length - done, at + done)
  },
  sync: (file) => fs.fdatasyncSync(file),
  truncate: (file, length) => fs.ftruncateSync(file, length),
  close: (file) => fs.closeSync(file),
  rename: (from, to) => whenFree(() => fs.renameSync(from, to)),
  remove: (path) => whenFree(() => fs.rmSync(path, { force: true })),
  syncDirectory(path) {
    if (!workerData.syncsDirectories) return
    const directory = fs.openSync(path, 'r')
    try { fs.fsyncSync(directory) } finally { fs.closeSync(directory) }
  },
}
parentPort.on('message', (list) => {
  try {
    let result
    for (const [name, ...values] of list) result = steps[name](...values)
    // This thread seldom collects garbage, and would keep up to 64 MiB of written bytes.
    const spent = list.flatMap(([name, , bytes]) => (name === 'write' && isArrayBuffer(bytes.buffer) ? [bytes.buffer] : []))
    parentPort.postMessage({ result: result ?? 0, spent }, spent)
  } catch (error) {
    parentPort.postMessage({ error, code: error.code })
  }
})`

type Answer = { readonly result: number } | { readonly error: Error; readonly code: string | undefined }

/** Runs lists of steps one after the other on a worker thread. Commits run on a native thread if there is one, because that is faster. */
export class DiskThread implements Disk {
  readonly #worker: Worker = new Worker(THREAD, { eval: true, name: 'dwcp wal', execArgv: [], workerData: system() })
  readonly #waiting: PromiseWithResolvers<number>[] = []
  readonly #writer: SyncWriter | undefined
  #writing: Promise<unknown> | undefined
  #dead: Error | undefined

  constructor(writer?: SyncWriter) {
    this.#writer = writer
    this.#worker.on('message', (answer: Answer) => {
      const waiting = this.#waiting.shift()
      if ('result' in answer) waiting?.resolve(answer.result)
      // An error loses its code on the way between threads.
      else waiting?.reject(Object.assign(answer.error, { code: answer.code }))
    })
    this.#worker.on('error', (error) => this.#die(asError(error)))
    this.#worker.on('exit', () => this.#die(new Error('the thread that writes the log has ended')))
  }

  async run(steps: readonly DiskStep[]): Promise<number> {
    while (this.#writing) await this.#writing
    const [write, sync] = steps
    const isCommit = steps.length === 2 && write?.[0] === 'write' && sync?.[0] === 'sync' && write[1] === sync[1]
    if (!this.#writer || !isCommit || this.#waiting.length > 0 || this.#dead) return this.#post(steps)
    const [, file, bytes, atBytes] = write
    const written = this.#writer.write(file, bytes, atBytes)
    this.#writing = written.catch(() => undefined)
    try {
      await written
      return 0
    } finally {
      this.#writing = undefined
    }
  }

  #post(steps: readonly DiskStep[]): Promise<number> {
    if (this.#dead) return Promise.reject(this.#dead)
    const answer = Promise.withResolvers<number>()
    const transferred = steps.flatMap((step) => (step[0] === 'write' && isArrayBuffer(step[2].buffer) ? [step[2].buffer] : []))
    this.#waiting.push(answer)
    this.#worker.postMessage(steps, transferred)
    return answer.promise
  }

  async close(): Promise<void> {
    this.#writer?.close()
    await this.#worker.terminate()
  }

  #die(error: Error): void {
    this.#dead ??= error
    for (const { reject } of this.#waiting.splice(0)) reject(this.#dead)
  }
}
