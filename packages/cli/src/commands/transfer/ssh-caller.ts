import { type ChildProcessByStdio, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import { onAbort, readJsonLines } from '@dwcp/base'
import { connect, createEphemeralCredentials, type EphemeralCredentials } from '@dwcp/core/transfer'
import type { PostQuantumFlag } from '../../connection/security-flags.js'
import { cliError } from '../../errors.js'
import type { Remote } from './copy.js'
import { wordsOf } from './ssh/command-words.js'
import { AGENT, CALLER, decodeWelcome, encodeOrder, LINE_BYTES_MAX, type Order, type Welcome } from './ssh/messages.js'
import type { FlowOptions, SshFlags } from './transfer-flags.js'

export interface SshOptions extends SshFlags, PostQuantumFlag {
  readonly host: string
  readonly order: Omit<Order, 'version' | 'cert' | 'port'>
  readonly session: FlowOptions
}

type Ssh = ChildProcessByStdio<Writable, Readable, null>

const END_TIMEOUT_MS = 5000

/**
 * Starts `dwcp` on another machine over the system's ssh, which authenticates the user. Both ends create a key for this purpose only and
 * exchange their certificates through ssh. The data then flows over a separate session with mutual TLS 1.3 that accepts nobody else.
 */
export function createSshCaller(options: SshOptions): Remote {
  const { host, ssh, order, postQuantum } = options
  const session = { ...options.session, ...(postQuantum && { postQuantum }) }
  let credentials: EphemeralCredentials | undefined
  let agent: { readonly child: Ssh; readonly welcome: Welcome } | undefined
  return {
    get paths() {
      return agent?.welcome.paths ?? order.paths
    },
    async connect(signal) {
      credentials ??= await createEphemeralCredentials(CALLER)
      if (!agent || hasEnded(agent.child)) agent = await start(options, credentials.cert, signal)
      const { cert: ca, port } = agent.welcome
      const tls = { ...credentials, ca }
      return connect({ host: await addressOf(ssh, host), port }, { nodeId: CALLER, tls, expect: AGENT, ...session, signal })
    },
    async [Symbol.asyncDispose]() {
      if (agent) await end(agent.child)
    },
  }
}

async function start(options: SshOptions, cert: string, signal: AbortSignal): Promise<{ readonly child: Ssh; readonly welcome: Welcome }> {
  const { host, ssh, remoteDwcp, dataPort: port, order } = options
  const [file = '', ...words] = wordsOf(ssh)
  const child = spawn(file, [...words, '--', host, `${remoteDwcp} transfer-agent`], { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(child, 'close')
  ended.catch(() => undefined)
  // Errors of writing to an ended process are ignored, since its exit is noticed anyway.
  child.stdin.on('error', () => undefined)
  using _stopped = onAbort(signal, () => void child.kill())
  try {
    child.stdin.write(encodeOrder({ ...order, cert, port }))
    for await (const line of readJsonLines(child.stdout, LINE_BYTES_MAX)) {
      const welcome = decodeWelcome(line)
      // No further output is expected, but it must be read so that the agent never blocks.
      child.stdout.resume()
      return { child, welcome }
    }
    signal.throwIfAborted()
    const [status] = await ended
    throw cliError(
      'ERR_CLI_SSH',
      `${ssh} ${host} ended with ${status} before dwcp answered there: try "${ssh} ${host} ${remoteDwcp} --version"`,
    )
  } catch (error) {
    await end(child)
    throw signal.aborted ? signal.reason : error
  }
}

/** Asks ssh for the host's real name, since its configuration may define an alias. */
async function addressOf(ssh: string, host: string): Promise<string> {
  const [file = '', ...words] = wordsOf(ssh)
  try {
    const { stdout } = await promisify(execFile)(file, [...words, '-G', '--', host])
    const known = /^hostname (.+)$/m.exec(stdout)?.[1]
    if (known !== undefined) return known
  } catch {
    // The command is not OpenSSH's, so the name is used as it is.
  }
  return host.slice(host.lastIndexOf('@') + 1)
}

const hasEnded = ({ exitCode, signalCode }: Ssh): boolean => exitCode !== null || signalCode !== null

async function end(child: Ssh): Promise<void> {
  if (hasEnded(child)) return
  const ended = once(child, 'exit')
  child.stdin.end()
  const inTime = await Promise.race([ended.then(() => true), setTimeout(END_TIMEOUT_MS, false, { ref: false })])
  if (!inTime) child.kill()
}
