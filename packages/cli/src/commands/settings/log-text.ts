import type { LogLine } from '@dwcp/core'
import type { Output } from '../../terminal/output.js'

/**
 * Prints time, level, object and text. Further lines of the text are indented, so that none passes for a line of its own.
 *
 * @param name - Whose log it is. For a spec, the line also names its workload.
 */
export function printLogLine(output: Output, line: LogLine, name: string = line.workload): void {
  const { dim, cyan, red, yellow } = output.palette
  const time = new Date(line.timeMs).toISOString()
  const level = { debug: dim, info: String, warn: yellow, error: red }[line.level](line.level.padEnd(5))
  const object = line.object === '' ? '-' : /^\w[\w./:@-]*$/.test(line.object) ? line.object : JSON.stringify(line.object)
  const [first, ...rest] = line.text.trimEnd().split(/\r?\n/)
  const source = line.workload.startsWith(`${name}-`) ? `${line.workload} ` : ''
  output.line(`${dim(time)} ${level} ${source}${cyan(object)} ${first}`)
  output.lines(rest, '    ')
  output.record({ time, ...line })
}
