// Whose heap this is. In a class that sleeps each object has its own, and the node's shard does what concerns all objects: it routes
// requests, numbers effects, and holds the requests of readers and gateways. docs/internals/wire/sleepers.md has the messages.
import { CLASS_REQUEST } from '@dwcp/interface'
import { ANSWER, host } from './host.js'

/** `name` is that of the one object of an own heap, and else that of the main object. */
export const home = { isOwn: false, name: '' }

/** Sends the shard a message, which counts only if this turn ends well. */
export function tellShard(message: readonly unknown[], body?: Uint8Array): void {
  const head = CLASS_REQUEST.node + JSON.stringify(message)
  if (body === undefined) host(ANSWER, -1, head)
  else host(ANSWER, -1, head, body.slice().buffer)
}
