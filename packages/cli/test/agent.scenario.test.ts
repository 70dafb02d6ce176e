// The example of an agent, in a real browser. The test decides when its mock model says each word.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { hasChromium, launchChromium } from './chromium.ts'
import { LONG, openHome, WAIT } from './durable-nodes.ts'

const EXAMPLE = join(import.meta.dirname, '..', '..', '..', 'examples', 'agent')

test.skipIf(!hasChromium)(
  'the page of the agent resumes an answer after a reload, stops one, and keeps one through a kill',
  LONG,
  async () => {
    const { startMockModel } = await import(pathToFileURL(join(EXAMPLE, 'mock-model.mjs')).href)
    const responses = new Set<ServerResponse>()
    let allowedWords = 0
    const model = await startMockModel(async (response: ServerResponse) => {
      responses.add(response)
      await expect.poll(() => allowedWords > 0 || response.destroyed, { ...WAIT, interval: 5 }).toBe(true)
      if (!response.destroyed) allowedWords--
    })
    onTestFinished(() => model.server.close().closeAllConnections())
    const words = [join(EXAMPLE, 'start.mjs'), '--dir', await openHome(), '--port', String(await reservePort())]
    async function start(): Promise<{ readonly url: string; kill(): Promise<unknown> }> {
      const child = spawn(process.execPath, words, { env: { ...process.env, MODEL_URL: model.url }, stdio: ['ignore', 'pipe', 'inherit'] })
      const closed = once(child, 'close')
      const kill = (): Promise<unknown> => (child.kill('SIGKILL'), closed)
      onTestFinished(async () => void (await kill()))
      const [printed] = await Promise.race([once(child.stdout, 'data'), closed])
      return { url: /http\S+/.exec(String(printed))?.[0] ?? '', kill }
    }
    const launching = launchChromium()
    onTestFinished(async () => (await launching).close())
    const agent = await start()
    const page = await (await launching).newPage()
    page.setDefaultTimeout(WAIT.timeout)
    await page.goto(agent.url)
    const answer = page.locator('.answer').last()
    const shows = (state: string, text: unknown): Promise<void> =>
      expect.poll(async () => [await answer.getAttribute('data-state'), await answer.textContent()], WAIT).toEqual([state, text])
    async function ask(question: string, count: number): Promise<void> {
      allowedWords = count
      await page.getByLabel('Your question').fill(question)
      await page.getByRole('button', { name: 'Ask' }).click()
    }

    await ask('Remember <b>tea</b>', 3)
    await shows('answering', 'Noted. I am')
    await page.reload()
    await shows('answering', 'Noted. I am')
    allowedWords = 2
    await shows('answering', 'Noted. I am a mock,')
    allowedWords = 1000
    await shows('done', expect.stringMatching(/^Noted\. I am a mock, so I only talk slowly\. [^.]+ follows it again\.$/))
    expect(responses.size).toBe(1)

    await ask('What do I like?', 4)
    await shows('answering', 'You have noted: ["<b>tea</b>"].')
    await page.getByRole('button', { name: 'Stop' }).click()
    await shows('stopped', 'You have noted: ["<b>tea</b>"].')
    await expect.poll(() => [...responses].at(-1)?.destroyed, WAIT).toBe(true)

    await ask('And again?', 2)
    await shows('answering', 'You have')
    await agent.kill()
    await start()
    await shows('cut off', 'You have')
    expect(responses.size).toBe(3)
  },
)
