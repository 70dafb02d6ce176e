/** What went wrong with a program. The README of `@dwcp/program` has the cause and the remedy of each. @public */
export type ProgramErrorCode =
  | 'ERR_PROGRAM_BAD_ANSWER'
  | 'ERR_PROGRAM_BAD_REQUEST'
  | 'ERR_PROGRAM_BUILD'
  | 'ERR_PROGRAM_FEED_GAP'
  | 'ERR_PROGRAM_NO_MEMBER'
  | 'ERR_PROGRAM_STOPPED'
  | 'ERR_PROGRAM_THREW'

/** An error as an answer carries it. An interruption is no error of the program, so it becomes no `ProgramError`. */
export interface Failure {
  readonly code: ProgramErrorCode | 'ERR_PROGRAM_INTERRUPTED'
  readonly name: string
  readonly message: string
  /** The frames alone, one on each line. */
  readonly stack: string
  readonly details: Readonly<Record<string, unknown>>
}

const MAX_MESSAGE_LENGTH = 16_384

/** Describes what was thrown. Its short fields of simple types, such as `code` and `status`, go along. */
export function failureOf(thrown: unknown, stack: string): Failure {
  const isObject = typeof thrown === 'object' && thrown !== null
  const fields = Object.entries(isObject ? thrown : {}).filter(([name, value]) => name !== 'stack' && isSmall(value))
  const message = isObject && 'message' in thrown ? thrown.message : isObject ? JSON.stringify(Object.fromEntries(fields)) : thrown
  return {
    code: 'ERR_PROGRAM_THREW',
    name: isObject && 'name' in thrown && 'stack' in thrown ? String(thrown.name) : 'Error',
    message: String(message).slice(0, MAX_MESSAGE_LENGTH),
    stack,
    details: { thrown: Object.fromEntries(fields.slice(0, 32)) },
  }
}

function isSmall(value: unknown): boolean {
  return typeof value === 'number' || typeof value === 'boolean' || (typeof value === 'string' && value.length <= 1024)
}
