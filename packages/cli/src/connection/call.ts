import type { Readable, Writable } from 'node:stream'
import { asError, type ControlArguments, disposable, isRecord, isSystemError, onAbort, readJsonLines } from '@dwcp/base'
import { DwcpError, isDwcpError, olderMessages } from '@dwcp/interface/internal'
import { cliError, versionMismatch } from '../errors.js'
import { printNotice } from '../terminal/output.js'

export interface CallOptions {
  /** Aborting it asks the other side to cancel. The call then settles as the operation does, if that is soon. */
  readonly signal?: AbortSignal
  /** Nothing more is read from the connection until a promise that it returns has settled. */
  readonly onEvent?: (event: Readonly<Record<string, unknown>>) => unknown
}

/** The caller's end of a connection that {@link serveControl} answers. */
export interface ControlCaller {
  /** The stream that answers are read from. The connection stays open as long as any process runs that has inherited the stream. The API has none. */
  readonly input?: Readable | undefined
  /**
   * Calls an operation and resolves to its result, decoded from JSON.
   *
   * @throws the operation's error with its code; `ERR_CLI_CONTROL` if the other side disconnects.
   */
  call(op: string, args?: ControlArguments, options?: CallOptions): Promise<unknown>
  close(): void
}

/** The longest accepted answer. */
const MAX_ANSWER_BYTES = 16 * 1024 * 1024

/** How long a call that was cancelled waits to hear how the operation has ended. */
const CANCEL_MS = 5_000

interface PendingCall {
  readonly onEvent: CallOptions['onEvent']
  resolve(result: unknown): void
  reject(error: Error): void
}

/** Whether a node has refused a call because it lacks the operation, as one of a former version may. */
export const isUnknownOperation = (error: unknown): boolean =>
  isDwcpError(error) && (error.details['isUnknownOperation'] === true || olderMessages.lacksOperation(error.message))

/** Prints what a node has said beside its result. */
export const printWarning = (warning: string): void => printNotice(`dwcp: warning: ${warning}`)

export function createCaller(stream: { readonly input: Readable; readonly output: Writable }, peer: string): ControlCaller {
  const { input, output } = stream
  const waiting = new Map<number, PendingCall>()
  let lastId = 0
  let failure: Error | undefined
  const hungUp = (cause?: Error): Error => cliError('ERR_CLI_CONTROL', `${peer} hung up; what it was told may have taken effect`, cause)
  const fail = (given: Error): void => {
    const error = isSystemError(given, 'EPIPE', 'ECONNRESET') ? hungUp(given) : given
    failure ??= error
    for (const each of waiting.values()) each.reject(error)
  }
  const read = async (): Promise<void> => {
    for await (const value of readJsonLines(input, MAX_ANSWER_BYTES)) {
      if (!isRecord(value)) continue
      const { id, event, error, result } = value
      if (id === 0 && isRecord(error)) throw errorFrom(error)
      const each = typeof id === 'number' ? waiting.get(id) : undefined
      if (each === undefined) continue
      if (isRecord(event)) await each.onEvent?.(event)
      else if (isRecord(error)) each.reject(errorFrom(error))
      else each.resolve(result)
    }
    throw hungUp()
  }
  output.on('error', fail)
  read().catch((error: unknown) => fail(asError(error)))

  return {
    input,
    async call(op, args = {}, { signal, onEvent } = {}) {
      if (failure !== undefined) throw failure
      signal?.throwIfAborted()
      const id = ++lastId
      const answer = new Promise<unknown>((resolve, reject) => waiting.set(id, { onEvent, resolve, reject }))
      output.write(`${JSON.stringify({ id, op: `strict/${op}`, args, keepsJob: true })}\n`)
      let timer: NodeJS.Timeout | undefined
      using _timer = disposable(() => clearTimeout(timer))
      using _cancel = onAbort(signal, () => {
        output.write(`${JSON.stringify({ cancel: id })}\n`)
        const message = `${peer} was told to give up "${op}", and has not yet done so; it may still take effect`
        const late = new DwcpError('ERR_CLI_INTERRUPTED', message, { cause: signal?.reason, details: { isOutcomeUnknown: true } })
        timer = setTimeout(() => waiting.get(id)?.reject(late), CANCEL_MS)
      })
      try {
        return await answer
      } finally {
        waiting.delete(id)
      }
    },
    close() {
      fail(cliError('ERR_CLI_CONTROL', `the connection to ${peer} was closed here`))
      // The end is sent explicitly, because another process may also hold the connection open.
      output.end(() => input.destroy())
    },
  }
}

function errorFrom({ code, message, retryable, details, ...flags }: Readonly<Record<string, unknown>>): Error {
  return new DwcpError(typeof code === 'string' ? code : 'ERR_UNKNOWN', typeof message === 'string' ? message : 'no reason was given', {
    retryable: retryable === true,
    details: { ...(isRecord(details) && details), ...flags },
  })
}

/** Recognises an answer of another process by some of its fields. @throws `ERR_CLI_CONTROL` if it comes from another version */
export function answerWith<T extends object>(answer: unknown, ...fields: readonly (keyof T & string)[]): T {
  if (hasFields<T>(answer, ...fields)) return answer
  throw versionMismatch()
}

export function hasFields<T extends object>(value: unknown, ...fields: readonly (keyof T & string)[]): value is T {
  return isRecord(value) && fields.every((field) => field in value)
}
