import { type MessagePort, parentPort } from 'node:worker_threads'
import { messageOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { WORKLOAD_ERROR_CODES } from '../errors.js'
import { WorkerWorkload } from './worker-commands.js'
import { type Command, type CommandName, LATER, type PlainError, type WorkerMessage } from './worker-protocol.js'

/** Runs one workload in the worker. Commands are handled between slices, in the order in which they were sent. */
async function serve(port: MessagePort): Promise<void> {
  const post = (message: WorkerMessage, transfer: readonly ArrayBuffer[] = []): void => port.postMessage(message, transfer)
  const workload = new WorkerWorkload(await loadHash(), {
    answered: (id, value) => post({ kind: 'done', id, value }),
    recorded: (input) => post({ kind: 'record', input }),
    sliced: (slices) => post({ kind: 'slices', ...slices }),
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
  port.on('message', obey)
}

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
