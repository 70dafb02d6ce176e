import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CONSOLE_LOG, ConsoleHistory, HISTORY_BYTES } from './console-history.ts'

function open() {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-console-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const history = new ConsoleHistory(directory)
  const read = (from?: number, maxBytes = 100) => {
    const { bytes, position } = history.read(from, maxBytes)
    return [position, bytes.toString()]
  }
  return { directory, history, read, write: (text: string, name = CONSOLE_LOG) => appendFileSync(join(directory, name), text) }
}

test('reads across parts from any position, also what QEMU writes to a part before it is told', () => {
  const { history, read, write } = open()
  expect(read()).toEqual([0, ''])
  write('abc')
  history.setAside()
  write('d', `${CONSOLE_LOG}.0`)
  write('ef')
  expect([read(), read(2, 3), read(6), read(7)]).toEqual([
    [0, 'abcdef'],
    [2, 'cde'],
    [6, ''],
    [0, 'abcdef'],
  ])
})

test('keeps the newest output, and little more on the disk', () => {
  const { directory, history, read, write } = open()
  for (const letter of 'abcde') {
    write(letter.repeat(HISTORY_BYTES / 2))
    history.setAside()
  }
  expect(read(0, 1)).toEqual([HISTORY_BYTES * 1.5, 'd'])
  expect(readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0)).toBe(HISTORY_BYTES)
})

test('replaces what an old copy has by the history that arrives', () => {
  const { history, read, write } = open()
  write('old')
  history.setAside()
  history.take({ position: 3, bytes: Buffer.from('new') }, true)
  history.take({ position: 6, bytes: Buffer.alloc(0) }, false)
  write('!')
  history.setAside()
  expect(read()).toEqual([3, 'new!'])
})
