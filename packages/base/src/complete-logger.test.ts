import { silentLogger } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { completeLogger } from './complete-logger.js'

test('the levels that a logger lacks are silent', () => {
  const partial = {
    said: [] as string[],
    warn(_: unknown, message: string): void {
      this.said.push(message)
    },
  }
  const logger = completeLogger(partial as never)
  for (const level of ['debug', 'info', 'warn', 'error'] as const) logger[level]({}, level)
  expect(partial.said).toEqual(['warn'])
  expect(completeLogger(logger)).toBe(logger)
  expect(completeLogger(undefined)).toBe(silentLogger)
})
