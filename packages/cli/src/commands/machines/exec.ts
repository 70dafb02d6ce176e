import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ControlArguments, codeOf, disposable, LinkedAbort, onAbort, unlessAborted, unlessLate, withoutUndefined } from '@dwcp/base'
import { isDwcpError, systemClock } from '@dwcp/interface'
import { answerWith, type ControlCaller } from '../../connection/call.js'
import { type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { cliError, usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { readEnv } from '../settings/env-flags.js'
import { reachMachine } from './reach-machine.js'

export interface ExecFlags extends DirectoryFlags {
  readonly tty?: boolean
  readonly env?: readonly string[]
  readonly user?: string
  readonly workdir?: string
}

interface Output {
  readonly stdout: string
  readonly stderr: string
  readonly next: number
  readonly exitCode?: number
}

/** Calls an operation of the session. */
type Call = (operation: string, args?: ControlArguments) => Promise<unknown>

const WAIT_MS = 4_000
const INPUT_BYTES = 96 << 10
/** While nobody reads the output, a call of this period keeps the session. */
const KEEP_MS = 5_000
/** After these errors a call is repeated, for as long as the session may last. */
const CUT_OFF: readonly unknown[] = ['ERR_CORE_NO_ANSWER', 'ERR_GATEWAY_UNREACHABLE']
const RETRIES = { everyMs: 250, forMs: 30_000 }
const FIRST_KEY_MS = 250
const CLOSE_MS = 2_000
/** What a shell reports of a program that has written to a closed pipe. */
const BROKEN_PIPE_STATUS = 141

/** Joins this process's streams to a command in the machine of an image. @returns the command's exit status */
export async function runExec(machine: string, command: readonly string[], flags: ExecFlags): Promise<number> {
  const { stderr, stdin, stdout } = process
  // Node has replaced such bytes already, so the command would get another file's name.
  if (command.some((word) => word.includes('\uFFFD')))
    throw usageError("the command must be UTF-8: let the image's shell write other bytes")
  const hasTerminal = flags.tty ?? [stdin, stdout, stderr].every(({ isTTY }) => isTTY)
  const given = { env: await readEnv(flags), user: flags.user, directory: flags.workdir, terminal: hasTerminal ? sizeNow() : undefined }
  using node = await reachMachine('exec', machine, flags.dir)
  const start = async (): Promise<unknown> => {
    using signal = listenForInterruption()
    return await node.caller.call('exec', { workload: machine, ...expectedIn(flags), command, ...withoutUndefined(given) }, { signal })
  }
  const { session } = answerWith<{ session: string }>(await start(), 'session')
  using ending = new LinkedAbort()
  const call = sessionCalls(node.caller, session, ending.signal)
  try {
    using _signals = passSignals(call, ending)
    using _terminal = hasTerminal ? shareTerminal(call) : undefined
    const keep = setInterval(() => void call('exec.write').catch(() => undefined), KEEP_MS)
    using _keep = disposable(() => clearInterval(keep))
    sendInput(call, hasTerminal, ending.signal).catch((error: unknown) => ending.abort(error))
    return await unlessAborted(ending.signal, printOutput(call))
  } catch (error) {
    if (codeOf(error) === 'EPIPE') return BROKEN_PIPE_STATUS
    throw error
  } finally {
    ending.abort()
    // Best effort: the session ends by itself when nobody asks about it.
    await unlessLate(systemClock, CLOSE_MS, node.caller.call('exec.close', { session }))
  }
}

function sessionCalls(caller: ControlCaller, session: string, signal: AbortSignal): Call {
  return async (operation, args) => {
    // Bounded by RETRIES.
    for (const endMs = performance.now() + RETRIES.forMs; ; await sleep(RETRIES.everyMs, undefined, { signal })) {
      signal.throwIfAborted()
      try {
        return await caller.call(operation, { session, ...args })
      } catch (error) {
        // A signal must not arrive twice.
        const mayRepeat = operation !== 'exec.signal' && isDwcpError(error) && CUT_OFF.includes(error.code)
        if (!mayRepeat || performance.now() > endMs) throw error
      }
    }
  }
}

async function printOutput(call: Call): Promise<number> {
  const print = (stream: NodeJS.WriteStream, data: string): Promise<void> =>
    new Promise((resolve, reject) =>
      data === '' ? resolve() : stream.write(data, 'base64', (error) => (error ? reject(error) : resolve())),
    )
  // Ends with the exit status or an error.
  for (let from = 0; ;) {
    const output = answerWith<Output>(await call('exec.read', { from, waitMs: WAIT_MS }), 'stdout', 'stderr', 'next')
    await Promise.all([print(process.stdout, output.stdout), print(process.stderr, output.stderr)])
    if (output.exitCode !== undefined) return output.exitCode
    from = output.next
  }
}

async function sendInput(call: Call, hasTerminal: boolean, signal: AbortSignal): Promise<void> {
  using _reading = onAbort(signal, () => process.stdin.destroy())
  let offset = 0
  for await (const bytes of process.stdin) {
    for (const first = offset; offset < first + bytes.length;) {
      const data = bytes.toString('base64', offset - first, offset - first + INPUT_BYTES)
      offset = answerWith<{ next: number }>(await call('exec.write', { offset, data }), 'next').next
    }
  }
  await call('exec.write', { offset, isEnd: true })
  if (!hasTerminal) return
  // A terminal has only a key for the end of its input, which a shell misses while it starts or runs a command. This ends with the session.
  for (let pauseMs = FIRST_KEY_MS; ; pauseMs = Math.min(2 * pauseMs, KEEP_MS)) {
    await sleep(pauseMs, undefined, { signal })
    offset = answerWith<{ next: number }>(await call('exec.write', { offset, data: btoa('\x04') }), 'next').next
  }
}

/** The first Ctrl-C goes to the command. A second one ends the session, as SIGTERM and SIGHUP do. */
function passSignals(call: Call, ending: LinkedAbort): Disposable {
  const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  let wasInterrupted = false
  const take = (signal: NodeJS.Signals): void => {
    if (signal !== 'SIGINT' || wasInterrupted) return ending.abort(cliError('ERR_CLI_INTERRUPTED', `interrupted by ${signal}`))
    wasInterrupted = true
    call('exec.signal', { signal }).catch((error: unknown) => ending.abort(error))
  }
  for (const name of names) process.on(name, take)
  return disposable(() => {
    for (const name of names) process.off(name, take)
  })
}

/** Lets the command's terminal take the place of this one. */
function shareTerminal(call: Call): Disposable {
  const { stdin, stdout } = process
  let resized: Promise<unknown> = Promise.resolve()
  // Best effort: a lost session shows in the output.
  const resize = (): void => void (resized = resized.then(() => call('exec.resize', sizeNow())).catch(() => undefined))
  stdout.on('resize', resize)
  if (stdin.isTTY) {
    stdin.setRawMode(true)
    // Node's raw mode still turns a line feed into two characters, which would move the cursor of an editor.
    spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] })
  }
  return disposable(() => {
    stdout.off('resize', resize)
    if (stdin.isTTY) stdin.setRawMode(false)
  })
}

const sizeNow = (): { rows: number; columns: number } => ({ rows: process.stdout.rows || 24, columns: process.stdout.columns || 80 })
