import { type Logger, silentLogger } from '@dwcp/interface'

const LEVELS = ['debug', 'info', 'warn', 'error'] as const

/** Returns a logger with all levels. A JavaScript caller may give only those that it wants to hear, and the others are silent. */
export function completeLogger(given: Logger | undefined): Logger {
  if (!given) return silentLogger
  if (LEVELS.every((level) => typeof given[level] === 'function')) return given
  const logger = { ...silentLogger }
  for (const level of LEVELS) if (typeof given[level] === 'function') logger[level] = given[level].bind(given)
  return logger
}
