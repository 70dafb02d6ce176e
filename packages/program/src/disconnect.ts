// The builder resolves this name to the runtime, in guest/sockets/sessions.ts.
import { outside } from './remote.js'

/**
 * Inside a program, ends a session and closes its socket, after what has been pushed so far. Its `closed()` is called, and the client does
 * not reconnect. A session that has ended already is left alone.
 *
 * @public
 * @throws Error outside of a program.
 */
export function disconnect(_session: object, _reason?: string): void {
  throw outside('disconnect')
}
