import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { connectPrivately, isSystemError } from '@dwcp/base'
import { cliError } from '../errors.js'
import { type ControlCaller, createCaller } from './call.js'

/** Commands take the URL of `--api` wherever they take a node's directory, which is always absolute. */
export const isApi = (directory: string): boolean => /^https?:\/\//i.test(directory)
export const onlyApiIn = ([first = '', second]: readonly string[]): string | undefined =>
  second === undefined && isApi(first) ? first : undefined

/** @throws `ERR_CLI_NO_NODE` if no node listens there. */
export async function callNode(directory: string): Promise<ControlCaller> {
  if (isApi(directory)) return (await import('./api-caller.js')).callApi(directory)
  const socket = await connectPrivately(directory).catch(async (cause: unknown) => {
    throw cliError('ERR_CLI_NO_NODE', await whyNoSocket(directory, cause), cause)
  })
  return createCaller({ input: socket, output: socket }, `the node in ${directory}`)
}

async function whyNoSocket(directory: string, cause: unknown): Promise<string> {
  if (isSystemError(cause, 'EACCES', 'EPERM')) return `this user may not ask the node in ${directory}: type the command as the node's user`
  const journal = join(directory, 'ownership')
  const pid = existsSync(join(journal, 'lock')) ? await (await import('@dwcp/native-rdma')).lockOwner(journal) : undefined
  if (pid === undefined) return `no node runs in ${directory}: start one with dwcp node, or give the --dir of one that runs`
  return `process ${pid} has a node in ${directory} that cannot be asked: it is starting or closing, or an application has started it without "control: true"`
}

/** @throws `ERR_CLI_NODE_RUNNING` if a node already runs in `directory`. */
export async function requireNoLiveNode(directory: string): Promise<void> {
  const socket = await connectPrivately(directory).catch(() => undefined)
  if (socket === undefined) return
  socket.destroy()
  throw cliError('ERR_CLI_NODE_RUNNING', `a node runs in ${directory} already: choose another --dir or --node-id, or end that one`)
}
