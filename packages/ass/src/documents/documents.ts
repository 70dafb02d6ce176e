import { checkArray, checkFunction, checkSignal, LinkedAbort, Notifier, onAbort, SerialQueue, SharedAbort, unlessAborted } from '@dwcp/base'
import { DwcpError, type NodeId } from '@dwcp/interface'
import type { ChangeLog, DocumentLimits, SharedDocument } from './document-types.js'
import { recordEdits } from './draft.js'
import { type Edit, recordTextEdit } from './edits.js'
import { MergeThread } from './merge-thread.js'
import { type Answer, digestOf } from './steps.js'

/** The documents of a node. They share one worker, which starts when the first of them is used. */
export class Documents {
  readonly #logOf: (name: string) => ChangeLog
  readonly #closing = new SharedAbort()
  readonly #queue = new SerialQueue()
  readonly #thread: MergeThread

  constructor(self: NodeId, logOf: (name: string) => ChangeLog, limits: DocumentLimits = {}) {
    this.#logOf = logOf
    this.#thread = new MergeThread(self, limits, this.#closing.signal)
  }

  open<T extends object>(name: string): SharedDocument<T> {
    const log = this.#logOf(name)
    const merge = (): Promise<Answer> => {
      this.#closing.signal.throwIfAborted()
      return this.#thread.merge(name, log.list())
    }
    const latest = (): Promise<Answer> => this.#queue.run(merge)
    const change = (record: (draft: Partial<T>) => readonly Edit[]): Promise<Partial<T>> =>
      this.#queue.run(async () => {
        const { made, json } = await this.#thread.edit(name, record(JSON.parse((await merge()).json)))
        if (made !== undefined) log.append(digestOf(made.bytes), made.bytes)
        return JSON.parse(json)
      })
    return {
      read: async () => JSON.parse((await latest()).json),
      refused: async () => structuredClone((await latest()).refused),
      async change(edit) {
        checkFunction('edit', edit)
        return await change((draft) => recordEdits(draft, edit))
      },
      async editText(path, edit) {
        if (typeof path !== 'string') checkArray('path', path)
        checkFunction('edit', edit)
        const steps = typeof path === 'string' ? [path] : [...path]
        return await change((draft) => [recordTextEdit(draft, steps, edit)])
      },
      watch: ({ signal } = {}) => {
        checkSignal(signal)
        return this.#watch(log, latest, signal)
      },
    }
  }

  /** Ends the worker. Calls that have not finished reject with `ERR_ASS_CLOSED`. */
  async close(): Promise<void> {
    this.#closing.abort(new DwcpError('ERR_ASS_CLOSED', 'the state is closed, and its documents with it'))
    await this.#queue.run(() => this.#thread.stop())
  }

  async *#watch<T>(log: ChangeLog, latest: () => Promise<Answer>, signal: AbortSignal | undefined): AsyncGenerator<T> {
    const changes = new Notifier()
    using end = new LinkedAbort(this.#closing.signal, signal)
    using _changes = log.onChange(() => changes.notify())
    using _end = onAbort(end.signal, () => changes.notify())
    let shown: string | undefined
    try {
      while (!end.signal.aborted) {
        const changed = changes.wait()
        const { json } = await unlessAborted(end.signal, latest())
        if (json !== shown) yield JSON.parse(json)
        shown = json
        await changed
      }
    } catch (error) {
      if (!end.signal.aborted) throw error
    }
    signal?.throwIfAborted()
  }
}
