import { readdir } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unlessAborted } from '@dwcp/base'
import type { ControlCaller } from './control/call.js'
import { callNode } from './control/control-socket.js'
import { cliError, usageError } from './errors.js'

/** How many folders are searched for nodes. The state directory belongs to the user, but may contain anything. */
const MAX_FOLDERS = 1024
/** How long to wait for a node's status. A paused process accepts calls but does not answer them. */
const SILENCE_MS = 5000
const NODE_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/

export function stateRoot(): string {
  return join(process.env['XDG_STATE_HOME'] || join(homedir(), '.local', 'state'), 'dwcp')
}

/** @throws `ERR_CLI_USAGE` if the name is not usable as a file name. */
export function stateDirectory(nodeId: string): string {
  return join(stateRoot(), checkNodeId(nodeId))
}

export function checkNodeId(nodeId: string): string {
  if (NODE_ID.test(nodeId)) return nodeId
  throw usageError(`--node-id ${nodeId}: write up to 64 letters, digits, dots, dashes or underscores, the first a letter or digit`)
}

export interface ReachedNode {
  readonly directory: string
  readonly caller: ControlCaller
}

/** Connects to the nodes in `directories`, or to all running nodes of this user. Close each caller afterwards. */
export async function reachNodes(directories: readonly string[]): Promise<readonly ReachedNode[]> {
  if (directories.length > 0) return Promise.all(directories.map(async (directory) => ({ directory, caller: await callNode(directory) })))
  const root = stateRoot()
  const names = await readdir(root).catch(() => [])
  const found: ReachedNode[] = []
  for (const name of names.slice(0, MAX_FOLDERS)) {
    const directory = join(root, name)
    // The socket of a dead node refuses the connection. Such a node is skipped.
    const caller = await callNode(directory).catch(() => undefined)
    if (caller !== undefined) found.push({ directory, caller })
  }
  return found
}

/** Waits for an answer that a running node gives at once. @throws `ERR_CLI_NO_ANSWER` */
export async function unlessSilent<T>({ directory }: ReachedNode, answer: Promise<T>): Promise<T> {
  const late = AbortSignal.timeout(SILENCE_MS)
  try {
    return await unlessAborted(late, answer)
  } catch (error) {
    if (!late.aborted) throw error
    throw cliError('ERR_CLI_NO_ANSWER', `the node in ${directory} does not answer: is its process paused?`, error)
  }
}
