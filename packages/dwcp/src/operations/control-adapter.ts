import { type ControlHandler, openControlSocket } from '@dwcp/base'
import type { NodeOperations } from '../node/operation-types.js'

/** A request can contain the longest text of the state, 1 MiB, of which JSON writes a control character with six bytes. */
const MAX_LINE_BYTES = 6_500_000

/** Offers a node's operations on the socket in its directory. Only the node's user can open that, so callers have every right. */
export function openControl(directory: string, operations: NodeOperations): Promise<AsyncDisposable> {
  const handlerOf =
    (name: string): ControlHandler =>
    (args, { emit, send, ...caller }) =>
      operations.call(name, args, { ...caller, onEvent: (event, { isDroppable }) => (isDroppable ? emit(event) : send(event)) })
  const handlers = (): Record<string, ControlHandler> => Object.fromEntries(operations.list().map(({ name }) => [name, handlerOf(name)]))
  return openControlSocket(directory, handlers, { maxLineBytes: MAX_LINE_BYTES })
}
