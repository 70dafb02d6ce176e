import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { createJsonLogger } from './json-log.ts'

test('writes one line for each entry, whatever its text and fields are', () => {
  const lines: string[] = []
  const logger = createJsonLogger('a', { write: (line) => lines.push(line) })
  const circle: Record<string, unknown> = {}
  circle['self'] = circle
  logger.debug({}, 'below the level')
  logger.warn({ error: new DwcpError('ERR_X', 'it broke'), cause: new Error('why'), bytes: 5n, message: 'forged' }, 'one\ntwo\u009b')
  logger.info({ circle }, 'round')
  expect(lines.join('')).toMatch(/^([ -~]+\n){2}$/)
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    {
      '@timestamp': expect.stringMatching(/^\d{4}-.*Z$/),
      'log.level': 'warn',
      message: 'one\ntwo\u009b',
      'service.node.name': 'a',
      'error.message': 'it broke',
      'error.code': 'ERR_X',
      dwcp: { cause: 'why', bytes: '5', message: 'forged' },
    },
    { message: 'round', dwcp: { text: expect.stringContaining('Circular') } },
  ])
})
