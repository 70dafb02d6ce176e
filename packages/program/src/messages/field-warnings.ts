// The lines with which a class says that a field holds what no upgrade could carry. They are sentences, since older nodes only print them.
import type { LoggedLine } from './env.js'

/** What such a line says. @public */
export interface FieldWarning {
  /** The field of the named object, from which the path in the line begins. */
  readonly field: string
  /** Whether the value has gone since an earlier line. */
  readonly isOver: boolean
}

const WARNING = /^the field (.{1,100}?) (?:would fail the next upgrade: |(no longer) fails an upgrade$)/

/** @param reason - The path, what is there and the remedy. Without it, the line says that the value has gone. */
export function fieldWarningText(field: string, reason?: string): string {
  const shown = field.replaceAll(/\s/g, ' ').slice(0, 100) || '""'
  return `the field ${shown} ${reason === undefined ? 'no longer fails an upgrade' : `would fail the next upgrade: ${reason}`}`
}

/** Is undefined for any other line. A class repeats its warning while it holds, so show only the first for each field. @public */
export function decodeFieldWarning({ level, text }: LoggedLine): FieldWarning | undefined {
  const [, field, over] = (level === 'warn' && WARNING.exec(text)) || []
  return field === undefined ? undefined : { field, isOver: over !== undefined }
}
