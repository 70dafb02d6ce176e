// Released nodes tell some facts only in the message of an error. This file reads those messages, and no other file decides by one.
// Today's nodes give the same facts as codes or details, so their messages may be reworded.

/** What the messages of released nodes say. Each function takes the message of an error that such a node may have sent. */
export interface OlderMessages {
  /** Whether the node lacks the operation that was called. */
  lacksOperation(message: string): boolean
  /** Whether the node lacks an argument that came with jobs, uids and uploads of modules. */
  lacksArgument(message: string): boolean
  /** Whether the node has refused a migration because its version has no durable workloads. */
  lacksDurable(message: string): boolean
  /** The number of the newest request that a workload has answered, if it has refused one as too old. */
  newestRequest(message: string): number | undefined
  /** Why `node` has no room, without the words that introduce it. Other messages are returned whole. */
  whyNoRoom(message: string, node: string): string
}

/** Reads the messages of released nodes. */
export const olderMessages: OlderMessages = {
  lacksOperation: (message) => message.includes('there is no operation "') || message.startsWith('this node has no route POST '),
  lacksArgument: (message) => /has no argument "(key|uid|expectedNode|isModule|upload)"/.test(message),
  lacksDurable: (message) => message.includes('it requires durable'),
  newestRequest(message) {
    const newest = / after (\d+);[^;]*$/.exec(message)?.[1]
    return newest === undefined ? undefined : Number(newest)
  },
  whyNoRoom(message, node) {
    const start = message.indexOf(` (${node}: `)
    return message.startsWith('there is no place for ') && start >= 0 ? message.slice(start + node.length + 4, -1) : message
  },
}
