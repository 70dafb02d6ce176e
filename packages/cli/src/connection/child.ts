import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { open, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { cliError } from '../errors.js'
import { packageFolder } from '../package-folder.js'
import { type ControlCaller, createCaller } from './call.js'
import { callNode } from './control-socket.js'

/** Another process of this command. It ends when this process ends in whatever way, unless it was started to stay. */
export interface Child extends AsyncDisposable {
  readonly caller: ControlCaller
}

interface NodeProcessOptions {
  /** The node's directory, which also gets the process's log. */
  readonly directory: string
  readonly signal: AbortSignal
  readonly stay?: boolean
}

const START_TIMEOUT_MS = 20_000
const START_POLL_MS = 20
const END_TIMEOUT_MS = 5_000

/** The command line that starts this same command with other arguments. */
export function ownCommand(...words: readonly string[]): readonly string[] {
  return [process.execPath, join(packageFolder(), 'dist', 'main.js'), ...words]
}

/** Starts `dwcp node` and resolves when it answers at the control socket in `directory`. @throws `ERR_CLI_CHILD` with the node's output. */
export async function startNodeProcess(command: readonly string[], { directory, signal, stay }: NodeProcessOptions): Promise<Child> {
  const log = join(directory, 'log')
  const child = await launch(command, log, (file) => [stay ? 'ignore' : 'pipe', file, file])
  try {
    for (const deadlineMs = performance.now() + START_TIMEOUT_MS; performance.now() < deadlineMs; await delay(START_POLL_MS)) {
      signal.throwIfAborted()
      if (hasEnded(child)) break
      const caller = await callNode(directory).catch(() => undefined)
      if (caller === undefined) continue
      if (stay) child.unref()
      return childFrom(child, caller)
    }
    throw cliError('ERR_CLI_CHILD', `a node did not start: ${(await readFile(log, 'utf8')).trim() || 'it printed nothing'}`)
  } catch (error) {
    await end(child)
    throw error
  }
}

/** Starts the demo's client, which is controlled over its standard streams. */
export async function startClientProcess(command: readonly string[], directory: string): Promise<Child> {
  const child = await launch(command, join(directory, 'client.log'), (file) => ['pipe', 'pipe', file])
  const { stdin: output, stdout: input } = child
  if (output === null || input === null) throw new TypeError('the client was started without pipes')
  return childFrom(child, createCaller({ input, output }, 'the client'))
}

/** The process gets a process group of its own. Ctrl-C at the terminal then reaches only this process, which ends the others in order. */
async function launch([file = '', ...words]: readonly string[], log: string, stdio: (log: number) => StdioOptions): Promise<ChildProcess> {
  await using opened = await open(log, 'a')
  const child = spawn(file, words, { stdio: stdio(opened.fd), detached: true, windowsHide: true })
  // Errors of starting a process, or of writing to an ended one, are ignored, since its end is noticed anyway.
  child.on('error', () => undefined).stdin?.on('error', () => undefined)
  return child
}

function childFrom(child: ChildProcess, caller: ControlCaller): Child {
  return {
    caller,
    async [Symbol.asyncDispose]() {
      caller.close()
      await end(child)
    },
  }
}

const hasEnded = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode !== null || signalCode !== null

async function end(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return
  const ended = once(child, 'exit').catch(() => undefined)
  child.stdin?.end()
  child.kill('SIGTERM')
  const inTime = await Promise.race([ended.then(() => true), delay(END_TIMEOUT_MS, false, { ref: false })])
  if (inTime) return
  child.kill('SIGKILL')
  await ended
}
