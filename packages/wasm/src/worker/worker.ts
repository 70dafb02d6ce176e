import { isSharedArrayBuffer, isUint8Array } from 'node:util/types'
import { type MessagePort, parentPort } from 'node:worker_threads'
import { ByteWriter } from '@dwcp/base'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { returnMemory } from '@dwcp/native-rdma/memory'
import type { WorkloadRequest } from './client-requests.js'
import { BATCH_BYTES, readRequests, writeAnswer, writeRecord } from './request-batches.js'
import { SharedMailbox } from './shared-mailbox.js'
import { type Command, type CommandName, type Handlers, WorkerWorkload } from './worker-commands.js'
import { CLEAR, LATER, plainError, type WorkerMessage } from './worker-protocol.js'

/** The worker returns to its event loop after so many requests through the mailbox. */
const MAILBOX_REQUESTS = 1000
/** The mailbox opens when one client has sent so many requests in a row, each after the answer to the one before. */
const LONE_REQUESTS = 4
const NOTHING = new Uint8Array(0)
/** A program that stays for so long has the memories of its predecessors collected, which an idle thread would keep for ever. */
const COLLECT_AFTER_MS = 5_000

type Message = Command<CommandName> | Uint8Array | typeof CLEAR

/** Serves one workload after the other. All that belongs to one is made by {@link serve}, and the next one is given none of it. */
function listen(port: MessagePort, hash: Hash): void {
  let take: ((message: Message) => void) | undefined
  let isUsed = false
  let collection: NodeJS.Timeout | undefined
  port.on('message', (message) => {
    if (isSharedArrayBuffer(message)) {
      take = serve(port, new SharedMailbox(message), hash)
      // Best effort: the end of the thread frees them too.
      if (isUsed) collection = setTimeout(() => void returnMemory().catch(() => undefined), COLLECT_AFTER_MS)
      isUsed = true
      return
    }
    take?.(message)
    if (message !== CLEAR) return
    take = undefined
    clearTimeout(collection)
  })
}

/** Runs one workload in the worker. Commands are handled between slices, in the order in which they were sent. */
function serve(port: MessagePort, mailbox: SharedMailbox, hash: Hash): (message: Message) => void {
  let isCleared = false
  let answers: ByteWriter | undefined
  /** Whether the main thread waits at the mailbox. That ends when anything else is posted, which answers must not overtake. */
  let isAtMailbox = false
  let posted = 0
  const send = (message: WorkerMessage | Uint8Array, transfer: ArrayBuffer[] = []): void => {
    posted++
    // The port may belong to another workload by now.
    if (!isCleared) port.postMessage(message, transfer)
  }
  send({ kind: 'started' })
  const postAnswers = (): void => {
    if (answers !== undefined && answers.length > 0) send(answers.finish())
    answers = undefined
    isAtMailbox = false
  }
  const post = (message: WorkerMessage, transfer: ArrayBuffer[] = []): void => {
    postAnswers()
    send(message, transfer)
  }
  const workload = new WorkerWorkload(hash, {
    answered: (id, payload, isLast) => {
      if (answers === undefined && !isAtMailbox) queueMicrotask(postAnswers)
      answers ??= new ByteWriter()
      writeAnswer(answers, id, payload)
      // The slice may go on for long with work of its own.
      if (answers.length >= BATCH_BYTES || (isLast && !isAtMailbox)) postAnswers()
    },
    sliced: ({ data, busyMs, replies }) => {
      // Records must reach the log in their order.
      const isDirect = isAtMailbox && mailbox.hasHandled(posted)
      const batch = isDirect ? (answers ??= new ByteWriter()) : new ByteWriter()
      if (isDirect) writeRecord(batch, data, busyMs)
      for (const [id, payload] of replies) writeAnswer(batch, id, payload)
      if (!isDirect) post({ kind: 'slices', data, busyMs, answers: batch.finish() })
    },
    post,
  })
  const handlers: Handlers = workload.handlers
  const obey = <Name extends CommandName>({ id, name, value }: Command<Name>): void => {
    try {
      const result = handlers[name](value, id)
      if (result === LATER) return
      post({ kind: 'done', id, value: result }, transferOf(name, result))
    } catch (error) {
      post({ kind: 'refused', id, error: plainError(error) })
    }
  }
  // This counts the requests of one client in a row. Many clients are served faster by messages, for which the main thread does not wait.
  const last = { client: '', times: 0 }
  const request = (id: number, value: WorkloadRequest): void => {
    last.times = value.client === last.client ? last.times + 1 : 0
    last.client = value.client
    obey({ id, name: 'request', value })
  }
  const serveMailbox = (): void => {
    for (let left = workload.directLoop?.isIdle ? MAILBOX_REQUESTS : 0; left > 0; left--) {
      const batch = mailbox.take()
      if (batch === undefined) break
      isAtMailbox = true
      readRequests(batch, request)
      const isIdle = workload.directLoop?.runDue()
      const given = isAtMailbox ? answers?.drain() : undefined
      const isTaken = mailbox.give(given ?? NOTHING)
      if (!isTaken && given !== undefined) send(given.slice())
      if (!isTaken || !given?.length || !isIdle || last.times === 0) break
    }
    mailbox.close()
    postAnswers()
  }
  return (message) => {
    mailbox.countMessage()
    if (message === CLEAR) {
      post({ kind: 'cleared', isReusable: workload.clear() })
      isCleared = true
      return
    }
    if (!isUint8Array(message)) return obey(message)
    readRequests(message, request)
    // This runs after the request's slice.
    if (last.times >= LONE_REQUESTS) setImmediate(serveMailbox)
  }
}

/** Buffers with pages are transferred and not copied. */
function transferOf(name: CommandName, result: unknown): ArrayBuffer[] {
  if (name !== 'copy' && name !== 'copyRest' && name !== 'write' && name !== 'nextBatch') return []
  const bytes = result instanceof Object && 'bytes' in result ? result.bytes : result
  return bytes instanceof Uint8Array && bytes.buffer instanceof ArrayBuffer ? [bytes.buffer] : []
}

// V8 ends the whole process if a thread is terminated inside a top-level `await`, as each is when its process exits.
void loadHash().then((hash) => parentPort && listen(parentPort, hash))
