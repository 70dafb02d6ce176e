import { type ControlHandler, openControlSocket } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import type { NodeOperations } from '../node/operation-types.js'

/** A request can contain a module of 64 MiB in base64, as one to the API can. */
const MAX_LINE_BYTES = 96 << 20
/** A client of `manage` has a connection for each call that is under way. */
const MAX_CALLERS = 256

const hasHungUp = (reason: unknown): boolean => isDwcpError(reason) && reason.details['reason'] === 'hung-up'

/** Offers a node's operations on the socket in its directory. Only the node's user can open that, so callers have every right. */
export function openControl(directory: string, operations: NodeOperations): Promise<AsyncDisposable> {
  const handlerOf =
    (name: string): ControlHandler =>
    (args, { emit, keepsJob, send, ...caller }) =>
      operations.call(name, args, {
        ...caller,
        // A client of 3.4.0 cancels by hanging up.
        keepsJob: keepsJob || args['key'] !== undefined ? hasHungUp : undefined,
        onEvent: (event, { isDroppable }) => (isDroppable ? emit(event) : send(event)),
      })
  const handlers = (): Record<string, ControlHandler> => Object.fromEntries(operations.list().map(({ name }) => [name, handlerOf(name)]))
  return openControlSocket(directory, handlers, { maxLineBytes: MAX_LINE_BYTES, maxCallers: MAX_CALLERS })
}
