import { existsSync, readdirSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { foldName, system, unlessAborted, whyNoFileName } from '@dwcp/base'
import { cliError, usageError } from '../errors.js'
import { UNIT, UNIT_FILE, USER } from '../files/unit-files.js'
import type { ControlCaller } from './call.js'
import { callNode, callStartingNode } from './control-socket.js'

/** How many folders are searched for nodes. The state directory belongs to the user, but may contain anything. */
const MAX_FOLDERS = 1024
/** How long to wait for a node's status. A paused process accepts calls but does not answer them. */
const SILENCE_MS = 5000
const NODE_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/

export function stateRoot(): string {
  return join(process.env['XDG_STATE_HOME'] || join(homedir(), '.local', 'state'), 'dwcp')
}

/** @throws `ERR_CLI_USAGE` if the name is not usable as a file name, or would lead to the directory of another node. */
export function stateDirectory(nodeId: string): string {
  const why = whyNoFileName(checkNodeId(nodeId)) ?? whyTaken(nodeId)
  if (why !== undefined) throw usageError(`--node-id ${nodeId} cannot name a directory, since ${why}: choose another, or give --dir`)
  return join(stateRoot(), nodeId)
}

function whyTaken(nodeId: string): string | undefined {
  const on = system()
  const names = on.foldsCase && existsSync(stateRoot()) ? readdirSync(stateRoot()) : []
  const other = names.includes(nodeId) ? undefined : names.find((name) => foldName(name, on) === foldName(nodeId, on))
  return other && `${on.name} ignores case and would open that of the node ${other}`
}

export function checkNodeId(nodeId: string): string {
  if (NODE_ID.test(nodeId)) return nodeId
  throw usageError(`--node-id ${nodeId}: write up to 64 letters, digits, dots, dashes or underscores, the first a letter or digit`)
}

/** A connection to a running node, which disposal closes. */
export interface ReachedNode extends Disposable {
  readonly directory: string
  readonly caller: ControlCaller
}

const reached = (directory: string, caller: ControlCaller): ReachedNode => ({ directory, caller, [Symbol.dispose]: () => caller.close() })

export const reachNode = async (directory: string): Promise<ReachedNode> => reached(directory, await callStartingNode(directory))

/** Connects to the nodes in `directories`, or to all running nodes of this user. Close each afterwards. */
export async function reachNodes(directories: readonly string[]): Promise<readonly ReachedNode[]> {
  if (directories.length > 0) return Promise.all(directories.map(reachNode))
  const root = stateRoot()
  const names = await readdir(root).catch(() => [])
  const found: ReachedNode[] = []
  for (const name of names.slice(0, MAX_FOLDERS)) {
    // The socket of a dead node refuses the connection. Such a node is skipped.
    const caller = await callNode(join(root, name)).catch(() => undefined)
    if (caller !== undefined) found.push(reached(join(root, name), caller))
  }
  return found
}

/** On a host with the service, another node is rarely what is wanted. */
export function noNodeText(advice: string): string {
  if (!existsSync(UNIT_FILE)) return `no node of this user runs: ${advice}`
  const isOwn = process.env['USER'] === USER
  const service = isOwn ? `see "systemctl status ${UNIT}"` : `for the node of this host's service, type "su - ${USER}" first`
  return `no node of this user runs: ${service}`
}

export const noNode = (advice = 'start one with dwcp node, or say where it is with --dir'): Error =>
  cliError('ERR_CLI_NO_NODE', noNodeText(advice))

export function closeAll(nodes: readonly ReachedNode[], ...kept: readonly (ReachedNode | undefined)[]): void {
  for (const { caller } of nodes) if (!kept.some((node) => node?.caller === caller)) caller.close()
}

/** Asks all nodes something that a running node answers at once. One that stays silent fails with `ERR_CLI_NO_ANSWER`. */
export async function askEach<Answer>(
  nodes: readonly ReachedNode[],
  ask: (node: ReachedNode) => Promise<Answer>,
): Promise<{ answers: (ReachedNode & { answer: Answer })[]; failures: (ReachedNode & { error: unknown })[] }> {
  const settle = async (node: ReachedNode) => {
    const late = AbortSignal.timeout(SILENCE_MS)
    try {
      return { ...node, answer: await unlessAborted(late, ask(node)) }
    } catch (error) {
      const silence = `the node in ${node.directory} does not answer: is its process paused?`
      return { ...node, error: late.aborted ? cliError('ERR_CLI_NO_ANSWER', silence, error) : error }
    }
  }
  const settled = await Promise.all(nodes.map(settle))
  return { answers: settled.filter((one) => 'answer' in one), failures: settled.filter((one) => 'error' in one) }
}
