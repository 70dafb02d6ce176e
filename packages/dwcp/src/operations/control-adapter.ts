import { asError, type ControlHandler, codeOf, openControlSocket } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { NodeOperations } from '../node/operation-types.js'

/** A request can contain the longest text of the state, 1 MiB, of which JSON writes a control character with six bytes. */
const MAX_LINE_BYTES = 6_500_000

/** Offers a node's operations on the socket in its directory. Only the node's user can open that, so callers have every right. */
export function openControl(directory: string, operations: NodeOperations): Promise<AsyncDisposable> {
  const handlerOf =
    (name: string): ControlHandler =>
    (args, { emit, send, ...caller }) =>
      operations
        .call(name, args, { ...caller, onEvent: (event, { isDroppable }) => (isDroppable ? emit(event) : send(event)) })
        .catch(rethrowWithCode)
  const handlers = Object.fromEntries(operations.list().map(({ name }) => [name, handlerOf(name)]))
  return openControlSocket(directory, handlers, { maxLineBytes: MAX_LINE_BYTES })
}

/** The library refuses an argument with a TypeError or a RangeError, whose class does not get through the socket. */
function rethrowWithCode(cause: unknown): never {
  const { name, message } = asError(cause)
  const isRefusal = (name === 'TypeError' || name === 'RangeError') && codeOf(cause) === 'ERR_UNKNOWN'
  throw isRefusal ? new DwcpError('ERR_CLI_USAGE', message, { cause }) : cause
}
