import { LOG_LEVELS, type LogLevel, stamped } from '../node/node-log.js'
import type { Output } from '../output.js'

/** For each level, an output that gives its lines the time and that level, or drops them. */
export type ServeLog = Readonly<Record<Exclude<LogLevel, 'debug'>, Output>>

export function createServeLog(output: Output, lowest: LogLevel): ServeLog {
  const at = (level: LogLevel): Output =>
    LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(lowest)
      ? { ...output, line: () => undefined, record: () => undefined }
      : {
          ...output,
          line: (text) => output.line(`${output.palette.dim(new Date().toISOString())} ${level.padEnd(5)}  ${text}`),
          record: (record) => output.record(stamped(level, record)),
        }
  return { info: at('info'), warn: at('warn'), error: at('error') }
}
