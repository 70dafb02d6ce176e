import { DwcpError } from '@dwcp/interface'
import type { ProgramErrorCode } from './failure.js'

/**
 * An error of a program. If the program threw it, it has the name and the message of what was thrown, its `stack` has the lines of the
 * program's source, and `details.thrown` has the simple fields of what was thrown, such as its `code`.
 *
 * @public
 */
export class ProgramError extends DwcpError<ProgramErrorCode> {
  override readonly name: string

  constructor(
    code: ProgramErrorCode,
    message: string,
    options: { readonly name?: string; readonly stack?: string; readonly details?: Readonly<Record<string, unknown>> } = {},
  ) {
    super(code, message, { details: options.details ?? {} })
    this.name = options.name ?? 'ProgramError'
    if (options.stack) this.stack = `${this.name}: ${message}\n${options.stack}`
  }
}
