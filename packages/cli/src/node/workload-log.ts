import { isDwcpError, type Logger, silentLogger } from '@dwcp/interface'
import type { Output } from '../output.js'

const REPEAT_MS = 60_000

/**
 * Prints a node's warnings about its workloads, for example what one is waiting for, about its fleet, and about two nodes with the same
 * name. A repeated warning is printed once a minute.
 */
export function workloadLog(output: Output): Logger {
  const saidMs = new Map<string, number>()
  const log =
    (level: 'warn' | 'error'): Logger['warn'] =>
    ({ error, ...fields }, message) => {
      const fleet = typeof fields['fleet'] === 'string' ? `fleet ${fields['fleet']}` : undefined
      const subject = isDwcpError(error, 'ERR_AMST_IDENTITY') ? fields['peer'] : (fields['workload'] ?? fleet)
      if (typeof subject !== 'string') return
      const why = error instanceof Error ? error.message : undefined
      const text = `${subject}: ${message}${why === undefined ? '' : `: ${why}`}`
      const nowMs = performance.now()
      for (const [each, atMs] of saidMs) if (nowMs - atMs > REPEAT_MS) saidMs.delete(each)
      if (saidMs.has(text)) return
      saidMs.set(text, nowMs)
      const { dim, red, yellow } = output.palette
      output.line(`${dim(new Date().toISOString().slice(11, 23))}  ${level === 'error' ? red(text) : yellow(text)}`)
      output.record({ event: 'log', level, message, ...fields, ...(why === undefined ? {} : { error: why }) })
    }
  return { ...silentLogger, warn: log('warn'), error: log('error') }
}
