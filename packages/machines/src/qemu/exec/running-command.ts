import { randomInt } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { Readable } from 'node:stream'
import { LinkedAbort, unlessLate } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { machineError } from '../../errors.js'
import type { InnerSocket } from '../../network/inner-socket.js'
import { agentRequest } from './agent.js'
import {
  type CommandOptions,
  commandScript,
  outputScript,
  resizeScript,
  signalScript,
  type TerminalSize,
  terminalMark,
  terminalScript,
} from './exec-scripts.js'
import { fromTelnet, toTelnet } from './telnet.js'

/** What a command has written since the last read. `exitCode` comes with the last of it. */
export interface CommandOutput {
  readonly stdout: Buffer
  readonly stderr: Buffer
  readonly next: number
  readonly exitCode?: number
}

/** How long a guest may take to start a command, as while it boots. A connection that is not answered lasts a little longer. */
const START_MS = 55_000
/** How long a write waits for room, and a signal for the guest. Both end before their node is taken for silent. */
const WAIT_MS = 5_000
/** A read takes no further piece of a stream once it has this much, so its answer fits into one message between nodes. */
const READ_BYTES = 64 << 10
/** How long an output may stay open and silent after the command's end. A server that the command has left behind holds it for ever. */
const LATE_OUTPUT_MS = 15_000
const MAX_LINE_LENGTH = 8192

/**
 * A command that runs in the guest of an image. Its connections stay with this node when the machine moves. A caller that does not read
 * slows the command down, and a command that does not read slows the caller down. Reads and writes may be repeated.
 */
export class RunningCommand {
  readonly #id = `${randomInt(2 ** 47)}${randomInt(2 ** 47)}`
  readonly #machine: string
  readonly #connect: () => InnerSocket
  readonly #changes = new EventEmitter().setMaxListeners(0)
  readonly #sockets = new Set<InnerSocket>()
  readonly #control: InnerSocket
  #terminal: InnerSocket | undefined
  /** The standard output, and without a terminal the standard error. */
  #outputs: readonly Readable[] = []
  #stage: 'asked' | 'ready' | 'started' = 'asked'
  #exitCode: number | undefined
  #failure: Error | undefined
  #last: CommandOutput | undefined
  #writtenBytes = 0
  /** When the command ended, or its output was last read, whichever is later. */
  #heardAtMs = 0

  /** @param connect - Opens a connection to the guest's agent. */
  private constructor(machine: string, connect: () => InnerSocket, options: CommandOptions) {
    this.#machine = machine
    this.#connect = connect
    this.#control = this.#open(commandScript(this.#id, options))
    let rest = ''
    this.#control.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop()?.slice(0, MAX_LINE_LENGTH) ?? ''
      for (const line of lines) this.#hear(line, options)
    })
    for (const event of ['end', 'error']) this.#control.on(event, () => this.#exitCode === undefined && this.#lose())
  }

  /** @throws `ERR_MACHINE_STATE`, `ERR_MACHINE_IMAGE` */
  static async start(machine: string, connect: () => InnerSocket, options: CommandOptions, signal: AbortSignal): Promise<RunningCommand> {
    const command = new RunningCommand(machine, connect, options)
    try {
      await command.#until(() => command.#stage === 'started' || command.#failure !== undefined, START_MS, signal)
      if (command.#stage === 'started') return command
      const advice = `it may still be booting, or be overloaded. "dwcp logs ${machine}" may say more`
      throw (
        command.#failure ?? machineError('ERR_MACHINE_STATE', `${machine} has not started the command in ${START_MS / 1000} s: ${advice}`)
      )
    } catch (error) {
      command.close()
      throw error
    }
  }

  /** @param from - 0 at first, and then the `next` of the last answer. The one before that gets the last answer again. */
  async read(from: number, waitMs: number, signal: AbortSignal): Promise<CommandOutput> {
    const hasOutput = (): boolean => this.#outputs.some(({ readableLength }) => readableLength > 0)
    const next = (): number => this.#last?.next ?? 0
    await this.#until(() => from !== next() || hasOutput() || this.#isOver || this.#failure !== undefined, waitMs, signal)
    if (this.#last !== undefined && from === next() - 1) return this.#last
    if (from !== next()) throw machineError('ERR_MACHINE_STATE', `the output of the command goes on from ${next()}, and not from ${from}`)
    if (hasOutput()) this.#heardAtMs = systemClock.monotonicMs()
    else this.#limitLateOutput()
    if (this.#failure !== undefined && !hasOutput()) throw this.#failure
    const exitCode = this.#isOver ? this.#exitCode : undefined
    const [stdout, stderr] = this.#outputs
    this.#last = { stdout: take(stdout), stderr: take(stderr), next: from + 1, ...(exitCode !== undefined && { exitCode }) }
    return this.#last
  }

  /** Takes all of the bytes or none. A terminal has no end of input. @returns the offset at which the input goes on */
  async write(offset: number, bytes: Buffer, isEnd: boolean, signal: AbortSignal): Promise<number> {
    const input = this.#terminal ?? this.#control
    // What comes after the command's end is dropped, and the read tells of that end.
    const isOpen = (): boolean => input.writable && this.#exitCode === undefined
    const hasRoom = (): boolean => bytes.length === 0 || !isOpen() || !input.writableNeedDrain
    await this.#until(() => offset !== this.#writtenBytes || hasRoom(), WAIT_MS, signal)
    if (offset > this.#writtenBytes)
      throw machineError('ERR_MACHINE_STATE', `the input of the command goes on at ${this.#writtenBytes}, and not at ${offset}`)
    if (offset < this.#writtenBytes || !hasRoom()) return this.#writtenBytes
    if (isOpen()) input.write(this.#terminal ? toTelnet(bytes) : bytes)
    if (isOpen() && isEnd && this.#terminal === undefined) input.end()
    this.#writtenBytes += bytes.length
    return this.#writtenBytes
  }

  signal(name: string): Promise<void> {
    return this.#tell(signalScript(this.#id, name))
  }

  resize(size: TerminalSize): Promise<void> {
    return this.#tell(resizeScript(this.#id, size))
  }

  /** The guest hangs up on a command that still runs. */
  close(): void {
    this.#fail(machineError('ERR_MACHINE_STATE', `the command in ${this.#machine} was closed`))
    for (const socket of this.#sockets) socket.resetAndDestroy()
  }

  get #isOver(): boolean {
    return this.#exitCode !== undefined && this.#outputs.every(({ readableEnded }) => readableEnded)
  }

  #limitLateOutput(): void {
    if (this.#exitCode === undefined || this.#isOver || systemClock.monotonicMs() - this.#heardAtMs < LATE_OUTPUT_MS) return
    const what = `the command has ended with status ${this.#exitCode}, but its output is still open after ${LATE_OUTPUT_MS / 1000} s of silence`
    const advice = 'Let the command "wait" for its children, or start one that is to stay with ">/dev/null 2>&1"'
    this.#fail(machineError('ERR_MACHINE_STATE', `${what}, so more may have followed. ${advice}`))
  }

  #hear(line: string, { terminal }: CommandOptions): void {
    const [, word, rest = ''] = /^(\w+) ?(.*)/s.exec(line) ?? []
    const refuse = (why: string): void => this.#fail(machineError('ERR_MACHINE_STATE', `${this.#machine} cannot run the command: ${why}`))
    if (word === 'refused') refuse(rest.replaceAll(/\p{Cc}/gu, ' ').slice(0, 300))
    else if (word === 'ready' && this.#stage === 'asked') this.#openOutputs(terminal !== undefined)
    else if (word === 'started' && this.#stage === 'ready') this.#stage = 'started'
    else if (word === 'exit' && this.#stage !== 'started') refuse("the image's own command has just ended")
    else if (word === 'exit' && /^\d{1,3}$/.test(rest)) {
      this.#exitCode = Number(rest)
      this.#heardAtMs = systemClock.monotonicMs()
    }
    this.#changes.emit('change')
  }

  #openOutputs(hasTerminal: boolean): void {
    this.#stage = 'ready'
    this.#terminal = hasTerminal ? this.#open(terminalScript(this.#id)) : undefined
    this.#outputs = this.#terminal
      ? [Readable.from(fromTelnet(this.#terminal, terminalMark(this.#id)), { objectMode: false, highWaterMark: READ_BYTES })]
      : [this.#open(outputScript(this.#id, 'out')), this.#open(outputScript(this.#id, 'err'))]
    for (const output of this.#outputs) {
      // A stream ends only when it is read past its last byte.
      output.on('readable', () => (output.readableLength === 0 ? output.read(0) : this.#changes.emit('change')))
      output.on('end', () => this.#changes.emit('change')).on('error', () => this.#lose())
    }
  }

  /** The agent listens before the guest has a network, so only a guest without one refuses the first connection. */
  #lose(): void {
    const name = this.#machine
    const message =
      this.#stage === 'asked' && !this.#control.readableEnded
        ? `${name} takes no commands. If an older version of DWCP has started it, it needs a new start: dwcp stop ${name}, then dwcp start --machine ${name}`
        : `the connection to the command was lost, so its outcome is not known: ${name} has stopped, rebooted or failed over`
    this.#fail(machineError('ERR_MACHINE_STATE', message))
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#changes.emit('change')
  }

  #open(script: string): InnerSocket {
    const socket = this.#connect()
    this.#sockets.add(socket)
    // Each connection's own use decides whether its loss matters.
    socket.on('error', () => undefined).on('drain', () => this.#changes.emit('change'))
    socket.on('close', () => this.#sockets.delete(socket)).write(agentRequest(script))
    return socket
  }

  /** A guest that stands still runs the script later. */
  async #tell(script: string): Promise<void> {
    if (this.#exitCode !== undefined || this.#failure !== undefined) return
    const socket = this.#open(script).resume()
    socket.on('end', () => socket.end())
    await unlessLate(systemClock, WAIT_MS, new Promise((resolve) => socket.on('close', resolve)))
  }

  async #until(isMet: () => boolean, waitMs: number, signal: AbortSignal): Promise<void> {
    if (waitMs === 0 || isMet()) return
    using late = new LinkedAbort(signal).abortAfter(systemClock, waitMs, () => undefined)
    while (!late.signal.aborted && !isMet()) await once(this.#changes, 'change', { signal: late.signal }).catch(() => undefined)
    signal.throwIfAborted()
  }
}

function take(stream: Readable | undefined): Buffer {
  const pieces: Buffer[] = []
  for (let bytes = 0; bytes < READ_BYTES;) {
    const piece: Buffer | null | undefined = stream?.read()
    if (!piece) break
    pieces.push(piece)
    bytes += piece.length
  }
  return Buffer.concat(pieces)
}
