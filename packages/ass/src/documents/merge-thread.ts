import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { checkNumber, checkPositive, LinkedAbort, messageOf, packageFolder, TIMER_MS_MAX } from '@dwcp/base'
import { DwcpError, systemClock } from '@dwcp/interface'
import type { AuthoredChange, DocumentLimits } from './document-types.js'
import type { Edit } from './edits.js'
import { type Answer, changeId, type Step } from './steps.js'

/** Runs the worker, one step at a time. The worker holds nothing that the logs do not, so it can be ended at any moment. */
export class MergeThread {
  readonly #self: string
  readonly #limits: Required<DocumentLimits>
  readonly #closed: AbortSignal
  /** The changes of each document that the worker has, and its last answer. */
  readonly #held = new Map<string, { readonly ids: Set<string>; readonly answer: Answer }>()
  #worker: Worker | undefined

  constructor(self: string, { timeoutMs = 30_000, memoryBytes = 256 * 2 ** 20 }: DocumentLimits, closed: AbortSignal) {
    checkPositive('documentLimits.timeoutMs', timeoutMs, { max: TIMER_MS_MAX })
    checkNumber('documentLimits.memoryBytes', memoryBytes, { min: 16 * 2 ** 20, max: Infinity })
    this.#self = self
    this.#limits = { timeoutMs, memoryBytes }
    this.#closed = closed
  }

  /** Makes the document consist of exactly these changes. */
  async merge(name: string, changes: Iterable<AuthoredChange>): Promise<Answer> {
    const held = this.#held.get(name)
    const listed = new Map(Array.from(changes, (change) => [changeId(change), change]))
    // The bytes are copied, since a view would take its whole buffer to the worker.
    const added = [...listed]
      .filter(([id]) => !held?.ids.has(id))
      .map(([, { author, bytes }]) => ({ author, bytes: new Uint8Array(bytes) }))
    const removed = [...(held?.ids ?? [])].filter((id) => !listed.has(id))
    if (held !== undefined && added.length + removed.length === 0) return held.answer
    const answer = await this.#ask(name, { added, removed })
    this.#held.set(name, { ids: new Set(listed.keys()), answer })
    return answer
  }

  /** Edits the document as `merge` has just left it. The next `merge` takes the change back unless it is listed by then. */
  async edit(name: string, edits: readonly Edit[]): Promise<Answer> {
    const answer = await this.#ask(name, { edits })
    if (answer.failure !== undefined)
      throw new DwcpError('ERR_ASS_DOCUMENT_LIMIT', `document "${name}" was not changed, because ${answer.failure}`)
    const held = this.#held.get(name)
    if (held !== undefined && answer.made !== undefined) this.#held.set(name, { ids: held.ids.add(changeId(answer.made)), answer })
    return answer
  }

  async stop(): Promise<void> {
    const worker = this.#worker
    this.#worker = undefined
    this.#held.clear()
    await worker?.terminate()
  }

  async #ask(name: string, step: Step): Promise<Answer> {
    const { timeoutMs, memoryBytes } = this.#limits
    this.#worker ??= this.#start()
    const worker = this.#worker
    using limit = new LinkedAbort(this.#closed).abortAfter(systemClock, timeoutMs, () => new Error('the time is up'))
    worker.postMessage({ name, step }, [])
    worker.ref()
    try {
      const [answer] = await once(worker, 'message', { signal: limit.signal })
      worker.unref()
      return answer
    } catch (error) {
      const cause: unknown = limit.signal.reason ?? error
      await this.stop()
      this.#closed.throwIfAborted()
      const message = `document "${name}" could not be merged within ${timeoutMs} ms and ${memoryBytes} bytes of memory: ${messageOf(cause)}`
      throw new DwcpError('ERR_ASS_DOCUMENT_LIMIT', message, { cause })
    }
  }

  #start(): Worker {
    const folder = packageFolder(import.meta.url, '@dwcp/ass')
    if (folder === undefined) throw new Error('documents need the files of @dwcp/ass: keep that package out of your bundle')
    const { memoryBytes } = this.#limits
    const worker = new Worker(join(folder, 'dist', 'documents', 'main.js'), {
      name: 'dwcp documents',
      execArgv: [],
      workerData: { self: this.#self, memoryBytes },
      resourceLimits: { maxOldGenerationSizeMb: memoryBytes / 2 ** 20 },
    })
    return worker.on('error', () => {
      if (this.#worker === worker) void this.stop()
    })
  }
}
