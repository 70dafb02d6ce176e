// The project of `dwcp init` under `dwcp dev`, in a browser.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { hasChromium, launchChromium } from './chromium.ts'
import { run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

test.skipIf(!hasChromium)('the chat keeps its socket through a save, and goes on after a fresh start', LONG, async () => {
  const home = await openHome()
  const file = join(home, 'chat', 'room.ts')
  await run('init', join(home, 'chat'))
  const port = await reservePort()
  const start = async (...flags: string[]): ReturnType<typeof startIn> => {
    const started = await startIn(home, 'dev', file, '--http', String(port), '--socket', 'join', ...flags)
    await started.prints('room has started')
    await started.prints('room is served at')
    return started
  }
  const [dev, browser] = await Promise.all([start(), launchChromium()])
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(WAIT.timeout)
  let sockets = 0
  page.on('websocket', () => sockets++)
  await page.goto(`http://127.0.0.1:${port}/`)
  await page.locator('#greeting', { hasText: 'Guest' }).waitFor()
  const shows = (...lines: string[]): Promise<void> => expect.poll(() => page.locator('#lines p').allTextContents(), WAIT).toEqual(lines)
  async function say(text: string): Promise<void> {
    await page.locator('input').fill(text)
    await page.locator('input').press('Enter')
  }
  await say('one')
  await shows('one')

  const before = sockets
  await writeFile(file, (await readFile(file, 'utf8')).replace('push({ name, text })', 'push({ name, text: text.toUpperCase() })'))
  await dev.prints('runs the new code')
  await say('two')
  await shows('one', 'TWO')
  expect(sockets).toBe(before)

  await dev.stop('SIGINT')
  await start('--fresh')
  await shows()
  await say('three')
  await shows('THREE')
})
