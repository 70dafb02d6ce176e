import { inspect } from 'node:util'
import { isNativeError } from 'node:util/types'
import { checkFunction, checkObject, checkOneOf, checkString, codeOf, messageOf } from '@dwcp/base'
import type { Logger } from '@dwcp/interface'

const LEVELS = ['debug', 'info', 'warn', 'error'] as const

/** Options of {@link createJsonLogger}. */
export interface JsonLoggerOptions {
  /** The lowest level that is written. @defaultValue 'info' */
  readonly level?: keyof Logger
  /** Takes each line, with its line break. @defaultValue writes to the standard output */
  readonly write?: (line: string) => unknown
}

/**
 * Creates a logger for a node that writes one JSON object a line, in the Elastic Common Schema: `@timestamp`, `log.level`, `message`,
 * `service.node.name` and `error.message`. All other fields are under `dwcp`, where they cannot clash with those of the schema.
 */
export function createJsonLogger(node: string, options: JsonLoggerOptions = {}): Logger {
  checkString('node', node)
  checkObject('options', options)
  const { level: lowest = 'info', write = (line) => process.stdout.write(line) } = options
  checkOneOf('level', lowest, LEVELS)
  checkFunction('write', write)
  const at =
    (level: keyof Logger): Logger['info'] =>
    ({ error, ...fields }, message) => {
      if (LEVELS.indexOf(level) < LEVELS.indexOf(lowest)) return
      const head = {
        '@timestamp': new Date().toISOString(),
        'log.level': level,
        message,
        'ecs.version': '8.11.0',
        'service.name': 'dwcp',
        'service.node.name': node,
        ...(error !== undefined && { 'error.message': messageOf(error), 'error.code': codeOf(error) }),
      }
      write(`${lineOf(head, fields)}\n`)
    }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

/** JSON would print an error as `{}`, and throws at a bigint or a circle. It also leaves in characters that a terminal obeys. */
function lineOf(head: object, fields: object): string {
  const plain = (_key: string, value: unknown): unknown =>
    typeof value === 'bigint' ? String(value) : isNativeError(value) ? value.message : value
  let line: string
  try {
    line = JSON.stringify({ ...head, dwcp: fields }, plain)
  } catch {
    line = JSON.stringify({ ...head, dwcp: { text: inspect(fields) } })
  }
  return line.replace(/[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
