import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createOutput, createPalette } from './output.js'
import { formatTable } from './table.js'

function screen(isTTY: boolean): { readonly isTTY: boolean; readonly written: string[]; write(text: string): void } {
  const written: string[] = []
  return { isTTY, written, write: (text) => void written.push(text) }
}

test('with --json only records are written, one a line', () => {
  const out = screen(true)
  const output = createOutput({ json: true, screen: out, env: {} })
  output.line('for a person')
  output.record({ a: 1 })
  expect(out.written).toEqual(['{"a":1}\n'])
  expect(output.live).toBe(false)
})

test('without --json only lines are written', () => {
  const out = screen(false)
  const output = createOutput({ json: false, screen: out, env: {} })
  output.line('for a person')
  output.line()
  output.record({ a: 1 })
  expect(out.written).toEqual(['for a person\n', '\n'])
})

test('colours and progress are for a terminal without NO_COLOR that can move its cursor', () => {
  const live = (isTTY: boolean, env: NodeJS.ProcessEnv): boolean => createOutput({ json: false, screen: screen(isTTY), env }).live
  expect([live(true, {}), live(false, {}), live(true, { NO_COLOR: '1' }), live(true, { TERM: 'dumb' })]).toEqual([
    true,
    false,
    false,
    false,
  ])
  expect(createPalette(false).red('x')).toBe('x')
  expect(createPalette(true).red('x')).toBe('\u001B[31mx\u001B[39m')
})

test('a table is as wide as its widest cells, and has no blanks at line ends', () => {
  expect(
    formatTable(
      ['name', { title: 'size', align: 'right' }, ''],
      [
        ['a', '10 MiB', ''],
        ['longer', '1', 'x'],
      ],
    ),
  ).toEqual(['name      size', 'a       10 MiB', 'longer       1  x'])
})

const STEERING = 'a\u001b[2J\r\n\u009b\u202eb'
const ESCAPED = 'a\\u001b[2J\\r\\n\\u009b\\u202eb'

test.each([true, false])('text from others neither breaks a line nor steers a terminal (a terminal: %s)', (isTTY) => {
  const out = screen(isTTY)
  const output = createOutput({ json: false, screen: out, env: {} })
  output.line(output.palette.red(STEERING))
  output.value(`one\n${STEERING}`)
  expect(out.written).toEqual(
    isTTY ? [`\u001b[31m${ESCAPED}\u001b[39m\u001b[0m\n`, 'one\na\\u001b[2J\n\\u009b\\u202eb\n'] : [`${ESCAPED}\n`, `one\n${STEERING}\n`],
  )
})

test('a record keeps such text as its value, and a table keeps its columns', () => {
  const out = screen(false)
  createOutput({ json: true, screen: out, env: {} }).record({ name: STEERING })
  expect(out.written).toEqual([`{"name":"${ESCAPED}"}\n`])
  expect(JSON.parse(out.written.join(''))).toEqual({ name: STEERING })
  expect(formatTable(['name', 'x'], [['a\n', '1']])).toEqual(['name  x', 'a\\n   1'])
})

test('no command writes past the output', () => {
  const folder = join(import.meta.dirname, '..')
  const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => /(?<!\.test)\.ts$/.test(file))
  const writers = sources.filter((file) => /^[^*\n]*(std(out|err)\.write|console\.\w+)\(/m.test(readFileSync(join(folder, file), 'utf8')))
  // The others write bytes and messages for programs, such as those of --raw, or the prompt for a secret.
  expect(writers.sort()).toEqual([
    'commands/delta/delta.ts',
    'commands/group/kv-command.ts',
    'commands/machines/console.ts',
    'commands/settings/env-commands.ts',
    'commands/telemetry/telemetry-command.ts',
    'commands/transfer/ssh/agent.ts',
    'commands/workloads/client-commands.ts',
    'commands/workloads/objects-command.ts',
    'terminal/output.ts',
  ])
})
