import { isUint8Array } from 'node:util/types'
import { type MessagePort, parentPort } from 'node:worker_threads'
import { ByteWriter, messageOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { WORKLOAD_ERROR_CODES } from '../errors.js'
import type { WorkloadRequest } from './client-requests.js'
import { BATCH_BYTES, readRequests, writeAnswer } from './request-batches.js'
import { WorkerWorkload } from './worker-commands.js'
import { type Command, type CommandName, LATER, type PlainError, type WorkerMessage } from './worker-protocol.js'

/** Runs one workload in the worker. Commands are handled between slices, in the order in which they were sent. */
async function serve(port: MessagePort): Promise<void> {
  let answers: ByteWriter | undefined
  const postAnswers = (): void => {
    if (answers !== undefined) port.postMessage(answers.finish(), [])
    answers = undefined
  }
  const answer = (id: number, payload: Uint8Array): void => {
    if (answers === undefined) queueMicrotask(postAnswers)
    answers ??= new ByteWriter()
    writeAnswer(answers, id, payload)
    if (answers.length >= BATCH_BYTES) postAnswers()
  }
  const post = (message: WorkerMessage, transfer: readonly ArrayBuffer[] = []): void => {
    postAnswers()
    port.postMessage(message, transfer)
  }
  const workload = new WorkerWorkload(await loadHash(), {
    answered: (id, payload, isLast) => {
      answer(id, payload)
      // The slice may go on for long with work of its own.
      if (isLast) postAnswers()
    },
    recorded: (input) => post({ kind: 'record', input: { ...input, requests: input.requests.map(withOwnPayload) } }),
    sliced: ({ data, busyMs, replies }) => {
      const batch = new ByteWriter()
      for (const [id, payload] of replies) writeAnswer(batch, id, payload)
      post({ kind: 'slices', data, busyMs, answers: batch.finish() })
    },
    logged: (text) => post({ kind: 'log', text }),
    finished: () => post({ kind: 'finished' }),
    trapped: (error) => post({ kind: 'trapped', error: plain(error) }),
  })
  const obey = <Name extends CommandName>({ id, name, value }: Command<Name>): void => {
    try {
      const result = workload.handlers[name](value, id)
      if (result === LATER) return
      post({ kind: 'done', id, value: result }, transferOf(name, result))
    } catch (error) {
      post({ kind: 'refused', id, error: plain(error) })
    }
  }
  const request = (id: number, value: WorkloadRequest): void => obey({ id, name: 'request', value })
  port.on('message', (message) => (isUint8Array(message) ? readRequests(message, request) : obey(message)))
}

const withOwnPayload = (request: WorkloadRequest): WorkloadRequest => ({ ...request, payload: request.payload.slice() })

/** Buffers with pages are transferred and not copied. */
function transferOf(name: CommandName, result: unknown): readonly ArrayBuffer[] {
  if (name !== 'copy' && name !== 'copyRest' && name !== 'write' && name !== 'nextBatch') return []
  const bytes = result instanceof Object && 'bytes' in result ? result.bytes : result
  return bytes instanceof Uint8Array && bytes.buffer instanceof ArrayBuffer ? [bytes.buffer] : []
}

function plain(error: unknown): PlainError {
  const message = messageOf(error)
  if (!isDwcpError(error)) return { code: undefined, message, details: {} }
  return { code: WORKLOAD_ERROR_CODES.find((code) => code === error.code), message, details: { ...error.details } }
}

if (parentPort !== null) await serve(parentPort)
