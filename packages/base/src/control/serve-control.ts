import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { DwcpError } from '@dwcp/interface'
import { isRecord } from '../is-record.js'
import { controlError, type ErrorRecord, errorRecord, operationErrorRecord } from './control-errors.js'
import { readJsonLines } from './json-lines.js'

/** The unchecked arguments of a call. */
export type ControlArguments = Readonly<Record<string, unknown>>

/** What an operation can use while it runs. */
export interface ControlContext {
  /** Aborts when the caller cancels or disconnects. The error for the latter has the `details.reason` `hung-up`. */
  readonly signal: AbortSignal
  /** Sends a progress event to the caller. Events are dropped while the caller does not read. */
  readonly emit: (event: object) => void
  /** Sends an event that must not be dropped, and waits while the caller does not read. */
  readonly send: (event: object) => Promise<void>
  /** Whether the caller has put `strict/` before the name, so that an unknown argument is refused. */
  readonly isStrict: boolean
  /** Whether the caller wants a job to go on if it disconnects. */
  readonly keepsJob?: boolean
}

export type ControlHandler = (args: ControlArguments, context: ControlContext) => Promise<unknown>

/** The handlers by name, or a function that gives those of the moment. */
export type ControlHandlers = Readonly<Record<string, ControlHandler>> | (() => Readonly<Record<string, ControlHandler>>)

export interface ServeOptions {
  /** The longest accepted line. @defaultValue 65536 */
  readonly maxLineBytes?: number
  /** How many operations may run at the same time. @defaultValue 16 */
  readonly maxOpen?: number
}

/** A line from the caller: a call, or the cancellation of one. */
export type ControlLine =
  { readonly id: number; readonly op: string; readonly args: ControlArguments; readonly keepsJob?: boolean } | { readonly cancel: number }
export type ControlReply =
  | { readonly id: number; readonly event: object }
  | { readonly id: number; readonly result: unknown; readonly warnings?: readonly string[] }
  | { readonly id: number; readonly error: ErrorRecord & { readonly isUnknownOperation?: true } }

/** Events are dropped while more unsent bytes than this are waiting. Results are never dropped. */
const MAX_UNSENT_BYTES = 256 * 1024

/**
 * Answers one caller until it disconnects. A line that violates the protocol ends the connection after an error reply. Resolves when the
 * caller is gone and all its operations have ended.
 */
export async function serveControl(
  stream: { readonly input: Readable; readonly output: Writable },
  offered: ControlHandlers,
  options: ServeOptions = {},
): Promise<void> {
  const { maxLineBytes = 65_536, maxOpen = 16 } = options
  const { input, output } = stream
  const open = new Map<number, { readonly controller: AbortController; readonly done: Promise<void> }>()
  const send = (reply: ControlReply): void => {
    if (output.writable) output.write(`${JSON.stringify(reply)}\n`)
  }
  const begin = (id: number, op: string, args: ControlArguments, keepsJob = false): void => {
    const handlers = typeof offered === 'function' ? offered() : offered
    const name = op.replace(/^strict\//, '')
    const handler = Object.hasOwn(handlers, name) ? handlers[name] : undefined
    if (handler === undefined) {
      const message = `there is no operation "${name.slice(0, 40)}"; there are ${Object.keys(handlers).join(', ')}`
      return send({ id, error: { code: 'ERR_CLI_CONTROL', message, isUnknownOperation: true } })
    }
    if (open.has(id)) throw controlError('ERR_CLI_CONTROL', `operation ${id} is under way already; number each one anew`)
    if (open.size >= maxOpen) throw controlError('ERR_CLI_CONTROL', `${maxOpen} operations are under way; wait for one to end`)
    const controller = new AbortController()
    const emit = (event: object): void => {
      if (output.writableLength < MAX_UNSENT_BYTES) send({ id, event })
    }
    const sendEvent = async (event: object): Promise<void> => {
      send({ id, event })
      if (output.writableNeedDrain) await once(output, 'drain', { signal: controller.signal })
    }
    const run = async (): Promise<void> => {
      try {
        const result = await handler(args, { signal: controller.signal, emit, send: sendEvent, isStrict: name !== op, keepsJob })
        send({ id, result: result ?? null })
      } catch (error) {
        send({ id, error: operationErrorRecord(error) })
      } finally {
        open.delete(id)
      }
    }
    open.set(id, { controller, done: Promise.resolve().then(run) })
  }
  try {
    for await (const value of readJsonLines(input, maxLineBytes)) {
      const line = parseLine(value)
      if ('cancel' in line) open.get(line.cancel)?.controller.abort(controlError('ERR_CLI_INTERRUPTED', 'cancelled by the caller'))
      else {
        try {
          begin(line.id, line.op, line.args, line.keepsJob)
        } catch (error) {
          send({ id: line.id, error: errorRecord(error) })
        }
      }
    }
  } catch (error) {
    // The invalid line may have no usable number, so the reply has the number 0.
    send({ id: 0, error: errorRecord(error) })
  } finally {
    const waiting = [...open.values()]
    const hungUp = new DwcpError('ERR_CLI_INTERRUPTED', 'the caller hung up', { details: { reason: 'hung-up' } })
    for (const { controller } of waiting) controller.abort(hungUp)
    await Promise.all(waiting.map(({ done }) => done))
    // The last replies are sent before the connection closes.
    output.end()
    await finished(output, { readable: false }).catch(() => undefined)
  }
}

function parseLine(value: unknown): ControlLine {
  if (isRecord(value)) {
    const { cancel, id, op, args = {}, keepsJob } = value
    if (isNumber(cancel)) return { cancel }
    if (isNumber(id) && typeof op === 'string' && isRecord(args)) return { id, op, args, keepsJob: keepsJob === true }
  }
  throw controlError('ERR_CLI_CONTROL', 'a line that is neither { id, op, args } nor { cancel }')
}

/** Whether a value is a valid number of a call. Numbers begin with 1. */
function isNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0
}
