import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { asError, connectPrivately, HangWatch, isSystemError } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { cliError } from '../errors.js'
import { type ControlCaller, createCaller } from './call.js'

/** A node opens its socket when it has found its fleet, or has tried that for three seconds. */
const START_WAIT_MS = 5_000
const START_POLL_MS = 50
/** A command gives up on a node whose process stands still for this long. An operation itself may take any time. */
const SILENCE_MS = 30_000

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
  const peer = `the node in ${directory}`
  const caller = createCaller({ input: socket, output: socket }, peer)
  const watch: HangWatch = new HangWatch({
    // Each version refuses an unknown operation at once, whatever else it is doing.
    ask: () => caller.call('are-you-there').catch(() => undefined),
    limitMs: SILENCE_MS,
    reason: () =>
      cliError('ERR_CLI_NO_ANSWER', `${peer} has not answered for ${SILENCE_MS / 1000} s; what it was told may still take effect`),
    onChange: () => socket.destroy(asError(watch.signal.reason)),
  })
  socket.once('close', () => watch[Symbol.dispose]())
  return caller
}

/** Calls a node that may still be starting, as one does that has just logged its first lines. @throws `ERR_CLI_NO_NODE` */
export async function callStartingNode(directory: string): Promise<ControlCaller> {
  // Bounded by START_WAIT_MS.
  for (const endMs = performance.now() + START_WAIT_MS; ; await delay(START_POLL_MS)) {
    try {
      return await callNode(directory)
    } catch (error) {
      const isAbsent = isDwcpError(error) && isSystemError(error.cause, 'ENOENT', 'ECONNREFUSED')
      if (!isAbsent || performance.now() > endMs || (await holderOf(directory)) === undefined) throw error
    }
  }
}

async function holderOf(directory: string): Promise<number | undefined> {
  const journal = join(directory, 'ownership')
  return existsSync(join(journal, 'lock')) ? (await import('@dwcp/native-rdma/internal')).lockOwner(journal) : undefined
}

async function whyNoSocket(directory: string, cause: unknown): Promise<string> {
  if (isSystemError(cause, 'EACCES', 'EPERM')) return `this user may not ask the node in ${directory}: type the command as the node's user`
  const pid = await holderOf(directory)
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
