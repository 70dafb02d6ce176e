import { execFile } from 'node:child_process'
import { mkdir, realpath } from 'node:fs/promises'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { promisify } from 'node:util'
import { errorRecord, readJsonLines } from '@dwcp/base'
import { createEphemeralCredentials, listen, openTreeDirectory, type TreeDirectory } from '@dwcp/core/transfer'
import { cliError, EXIT } from '../../../errors.js'
import { listenForInterruption } from '../../../terminal/interruption.js'
import { AGENT, CALLER, decodeOrder, encodeRefusal, encodeWelcome, LINE_BYTES_MAX, type Order } from './messages.js'

/** Sends or receives files for the caller that has started this agent over ssh, until the standard input ends. */
export async function runAgent(): Promise<void> {
  using signal = listenForInterruption()
  try {
    for await (const line of readJsonLines(process.stdin, LINE_BYTES_MAX)) return await serveCaller(decodeOrder(line), signal)
    throw cliError('ERR_CLI_SSH', 'the standard input ended before it said what to do')
  } catch (error) {
    process.stdout.write(encodeRefusal(errorRecord(error)))
    process.exitCode = EXIT.failed
  }
}

async function serveCaller(order: Order, signal: AbortSignal): Promise<void> {
  const { key, cert } = await createEphemeralCredentials(AGENT)
  await using trees = await openTrees(order)
  // Only the caller's certificate is accepted, and only the caller knows the agent's one.
  await using server = await listen({
    nodeId: AGENT,
    tls: { key, cert, ca: order.cert },
    accept: (peer) => peer.nodeId === CALLER,
    host: addressOf(process.env),
    port: order.port,
  })
  const end = (): void => void server.close()
  process.stdin.once('end', end).once('close', end).resume()
  signal.addEventListener('abort', end, { once: true })
  const paths = order.direction === 'in' ? [] : await Promise.all(order.paths.map(async (path) => fromRoot(await expandUser(path))))
  process.stdout.write(encodeWelcome({ cert, port: server.address.port, paths }))
  for await (const session of server) void trees.serve(session)
}

async function openTrees({ direction, paths, links, staging }: Order): Promise<TreeDirectory> {
  if (direction === 'out') return openTreeDirectory('/', { isReadOnly: true })
  const [directory] = paths
  if (directory === undefined) throw cliError('ERR_CLI_SSH', 'the other end does not say where the files go')
  const target = resolve(await expandUser(directory))
  await mkdir(target, { recursive: true })
  return openTreeDirectory(target, { staging, allowsLinksOut: links === 'all' })
}

/** Expands `~user` to the user's home directory, as a shell would. The path of an unknown user stays unchanged. */
async function expandUser(path: string): Promise<string> {
  const [, name, rest = ''] = /^~([^/]+)(.*)$/s.exec(path) ?? []
  if (name === undefined) return path
  const known = await promisify(execFile)('getent', ['passwd', '--', name]).catch(() => undefined)
  const home = known?.stdout.split(':')[5]
  return home ? `${home}${rest}` : path
}

/** Resolves the links in a path's directories and makes it relative to the root. A slash at the end selects the content of a directory. */
async function fromRoot(path: string): Promise<string> {
  if (path === '' || path.endsWith('/') || /(^|\/)\.{1,2}$/.test(path)) return `${belowRoot(await realpath(path === '' ? '.' : path))}/`
  const target = resolve(path)
  return belowRoot(join(await realpath(dirname(target)), basename(target)))
}

/** On Windows the root is that of the current drive, and a path on another drive is then refused for its colon. */
const belowRoot = (path: string): string => relative('/', path).replaceAll(sep, '/')

/** The address of this machine that the caller has connected to. Listening only there keeps other networks out. */
const addressOf = (env: NodeJS.ProcessEnv): string => env['SSH_CONNECTION']?.split(' ')[2] ?? '0.0.0.0'
