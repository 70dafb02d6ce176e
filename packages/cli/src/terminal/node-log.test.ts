import { expect, onTestFinished, test, vi } from 'vitest'
import { createNodeLog, type LogLevel } from './node-log.js'
import { createOutput } from './output.js'

function open(json: boolean, level: LogLevel = 'info') {
  const said: string[] = []
  const log = createNodeLog(createOutput({ json, screen: { write: (text: string) => said.push(text) }, env: {} }), level)
  log.open()
  return { said, ...log }
}

test('prints every warning with its time and level, and once what fails again and again', () => {
  const { said, logger } = open(true)
  for (let time = 0; time < 3; time++) logger.warn({ workload: 'w', to: 'b', error: new Error('the disk is full') }, 'it waits')
  logger.error({ index: 7n }, 'this concerns no workload')
  const time = expect.stringMatching(/^\d{4}-.*Z$/)
  expect(said.map((text) => JSON.parse(text))).toEqual([
    { event: 'log', time, level: 'warn', workload: 'w', message: 'it waits', to: 'b', error: 'the disk is full' },
    { event: 'log', time, level: 'error', message: 'this concerns no workload', index: '7' },
  ])
})

test('prints each line of a program under its name, harmlessly', () => {
  const { said, logger } = open(false)
  for (let time = 0; time < 2; time++) logger.info({ workload: 'w' }, 'hello\u001b[2J\nthere')
  logger.warn({ peer: 'b', to: 'c', error: 'no route' }, 'a stream was lost')
  expect(said.map((text) => text.replace(/^\S+Z /, ''))).toEqual([
    'info   w: hello\\u001b[2J\\nthere\n',
    'info   w: hello\\u001b[2J\\nthere\n',
    'warn   b: a stream was lost: no route (to=c)\n',
  ])
})

test('leaves out what is below its level, and an event that says nothing new', () => {
  const { said, logger, tell } = open(false, 'warn')
  logger.info({}, 'a detail')
  for (const level of ['warn', 'warn', 'info', 'warn'] as const) tell('b', level, level === 'warn' ? 'b is gone' : 'b is back', {})
  expect(said).toEqual([expect.stringContaining('b is gone'), expect.stringContaining('b is gone')])
})

test('repeats a warning that comes back after good news', () => {
  const { said, logger } = open(false)
  logger.error({}, 'the disk is full')
  logger.info({}, 'the disk has space again')
  logger.error({}, 'the disk is full')
  expect(said).toHaveLength(3)
})

test('limits the lines of a program that logs in a loop, says so, and still prints warnings', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const { said, logger } = open(false)
  for (let line = 0; line < 1003; line++) logger.info({ workload: 'w' }, 'again')
  logger.warn({}, 'it matters')
  vi.advanceTimersByTime(1000)
  logger.info({ workload: 'w' }, 'later')
  expect(said.slice(1000).join('')).toMatch(/it matters\n.*lines were left out.*count=3\)\n.*w: later\n$/)
})
