import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ControlArguments, codeOf, LinkedAbort, onAbort } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { answerWith } from '../../connection/call.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import type { ReachedNode } from '../../connection/state-directory.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { printNotice } from '../../terminal/output.js'
import { reachMachine } from './reach-machine.js'

interface ConsoleFlags extends DirectoryFlags {
  readonly history?: boolean
  readonly follow?: boolean
}

interface Output {
  readonly data: string
  readonly position: number
  readonly next: number
}

/** Ctrl-], as in telnet and virsh. */
const ESCAPE = 0x1d
/** How long a node waits for output. After piped input, this much silence ends the command. */
const WAIT_MS = 2_000
const TYPED_BYTES = 3072
const RETRY_MS = 100
/** How long a machine may be out of reach, as while it changes its owner or its node restarts. */
const PATIENCE_MS = 10_000
/** After these errors, nothing was typed. */
const NOT_THERE: readonly unknown[] = ['ERR_CORE_UNKNOWN_WORKLOAD', 'ERR_MIGRATION_IN_PROGRESS', 'ERR_CLI_NO_WORKLOAD', 'ERR_CLI_NO_NODE']
/** After these it is not known, so only a read is repeated. */
const CUT_OFF: readonly unknown[] = [
  'ERR_CLI_CONTROL',
  'ERR_CORE_CLOSED',
  'ERR_CORE_NO_ANSWER',
  'ERR_GATEWAY_UNREACHABLE',
  'EPIPE',
  'ECONNRESET',
]

/** Joins this process's input and output to the serial console of a machine. */
export async function runConsole(machine: string, { dir, follow, history }: ConsoleFlags): Promise<void> {
  using interruption = listenForInterruption({ isWatching: true })
  using ending = new LinkedAbort(interruption)
  const { signal } = ending
  using line = new ConsoleLine(machine, dir, signal)
  let from: number | undefined
  const print = async (waitMs: number): Promise<boolean> => {
    const output = answerWith<Output>(await line.call('console.read', { from, waitMs }), 'data', 'position', 'next')
    if (from !== undefined && output.position > from) printNotice(`dwcp: ${output.position - from} bytes are no longer in the history\r`)
    from = output.next
    if (!process.stdout.write(Buffer.from(output.data, 'base64'))) await once(process.stdout, 'drain', { signal })
    return output.data !== ''
  }
  let isTyped = false
  let failure: unknown
  try {
    let hasMore = await print(0)
    while (history && hasMore) hasMore = await print(0)
    if (history) return
    if (!follow)
      type(line, ending).then(
        () => (isTyped = true),
        (error: unknown) => signal.aborted || ending.abort((failure = error)),
      )
    for (let isOver = false; !isOver;) {
      const wasTyped = isTyped
      isOver = !(await print(WAIT_MS)) && wasTyped
    }
  } catch (error) {
    if (failure !== undefined || !signal.aborted) throw failure ?? error
  } finally {
    ending.abort()
  }
}

/** Types what comes from standard input, until that ends. */
async function type(line: ConsoleLine, ending: LinkedAbort): Promise<void> {
  const { stdin } = process
  if (stdin.isTTY) {
    printNotice(`dwcp: this is the console of ${line.machine}; Ctrl-] ends it`)
    stdin.setRawMode(true)
    // This does not wait behind keys that a machine is not taking.
    stdin.on('data', (keys: Buffer) => keys.includes(ESCAPE) && ending.abort())
  }
  onAbort(ending.signal, () => (stdin.isTTY ? stdin.setRawMode(false) : stdin).destroy())
  for await (const keys of stdin)
    for (let at = 0; at < keys.length; at += TYPED_BYTES)
      await line.call('console.type', { data: keys.subarray(at, at + TYPED_BYTES).toString('base64') })
}

/** Calls the operations of a console, and finds the machine again when it has moved. */
class ConsoleLine implements Disposable {
  readonly machine: string
  readonly #directories: readonly string[]
  readonly #signal: AbortSignal
  /** Reading and typing each have a connection, so that one can be given up while the other is in use. */
  readonly #nodes = new Map<string, ReachedNode>()
  #wasReached = false

  constructor(machine: string, directories: readonly string[], signal: AbortSignal) {
    this.machine = machine
    this.#directories = directories
    this.#signal = signal
  }

  async call(operation: 'console.read' | 'console.type', args: ControlArguments): Promise<unknown> {
    const signal = this.#signal
    let giveUpAtMs: number | undefined
    // Ends with an answer, an error that will not pass, or the end of the patience.
    for (;;) {
      try {
        // Keys must not go to a node that has hung up, since they could not be sent again.
        if (this.#nodes.get(operation)?.caller.input?.destroyed) this.#hangUp(operation)
        const node = this.#nodes.get(operation) ?? (await reachMachine(operation, this.machine, this.#directories))
        this.#nodes.set(operation, node)
        const answer = await node.caller.call(operation, { workload: this.machine, ...args }, { signal })
        this.#wasReached = true
        return answer
      } catch (error) {
        this.#hangUp(operation)
        const mayPass = NOT_THERE.includes(codeOf(error)) || (operation === 'console.read' && CUT_OFF.includes(codeOf(error)))
        if (!isDwcpError(error, 'ERR_MIGRATION_IN_PROGRESS')) giveUpAtMs ??= performance.now() + PATIENCE_MS
        if (!this.#wasReached || !mayPass || performance.now() > (giveUpAtMs ?? Number.POSITIVE_INFINITY)) throw error
        await sleep(RETRY_MS, undefined, { signal })
      }
    }
  }

  [Symbol.dispose](): void {
    for (const { caller } of this.#nodes.values()) caller.close()
  }

  #hangUp(operation: string): void {
    this.#nodes.get(operation)?.caller.close()
    this.#nodes.delete(operation)
  }
}
