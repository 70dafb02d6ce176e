import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { hasChromium, launchChromium } from './chromium.ts'

const START = join(import.meta.dirname, '..', '..', '..', 'examples', 'board', 'start.mjs')
const WAIT = { timeout: 60_000 }

test.skipIf(!hasChromium)('the page of the example goes on after kill -9 of its node', { timeout: 180_000 }, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-board-'))
  const example = spawn(process.execPath, [START, '--dir', directory, '--node-port', String(await reservePort())], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, DWCP_COVERAGE_DIRECTORY: undefined },
  })
  // The node has inherited the pipe, so it closes when both have ended.
  const closed = once(example, 'close')
  onTestFinished(async () => {
    example.kill()
    await closed
    await rm(directory, { recursive: true })
  })
  let printed = ''
  example.stdout.on('data', (text) => (printed += text))
  const browser = await launchChromium()
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(WAIT.timeout)
  await expect.poll(() => printed, WAIT).toContain('Open http')
  await page.goto(/http\S+/.exec(printed)?.[0] ?? '')
  const cell = (index: number) => page.locator(`[aria-label="cell ${index}"]`)

  await expect.poll(() => page.textContent('#strokes'), WAIT).toBe('0')
  await cell(40).click()
  await expect.poll(() => page.textContent('#strokes'), WAIT).toBe('1')
  process.kill(Number(/kill -9 (\d+)/.exec(printed)?.[1]), 'SIGKILL')
  await cell(300).click()
  await expect.poll(() => page.textContent('#strokes'), WAIT).toBe('2')
  const startsAre = (count: number) => expect.poll(() => printed.match(/The node runs/g), WAIT).toHaveLength(count)
  await startsAre(2)
  example.stdin.write('\n')
  await startsAre(3)
  await page.reload()
  await expect.poll(() => page.textContent('#strokes'), WAIT).toBe('2')
  const [first, second, empty] = await Promise.all(
    [40, 300, 0].map((index) => cell(index).evaluate(({ style }) => style.getPropertyValue('--shade'))),
  )
  expect(first).toBe(second)
  expect(first).not.toBe(empty)
})
