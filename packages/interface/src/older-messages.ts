// Nodes of 3.4.0 tell some facts only in the message of an error. This file reads those messages, and no other file decides by one.

/** What the messages of 3.4.0 say. Each function takes the message of an error that such a node may have sent. */
export interface OlderMessages {
  /** Whether the node lacks the operation that was called. */
  lacksOperation(message: string): boolean
  /** Whether the node lacks an argument that came with jobs, uids and uploads of modules. */
  lacksArgument(message: string): boolean
}

/** Reads the messages of 3.4.0. */
export const olderMessages: OlderMessages = {
  lacksOperation: (message) => message.includes('there is no operation "') || message.startsWith('this node has no route POST '),
  lacksArgument: (message) => /has no argument "(key|uid|expectedNode|isModule|upload)"/.test(message),
}
