import { expect, onTestFinished, test } from 'vitest'
import { hasChromium, launchChromium } from '../chromium.ts'
import { twoBuilds } from '../two-builds.ts'
import { openDashboard } from './open-dashboard.ts'

const released = process.env['DWCP_RELEASED']
const { directoryOf, start } = twoBuilds(released ?? '')

test.runIf(hasChromium && released)(
  'the dashboard of a released node, which has neither jobs nor uids, moves a workload',
  { timeout: 120_000 },
  async () => {
    const a = await start('released', 'a', ['run', 'kv', '--id', 'till'])
    await start('today', 'b', ['node', '--join', a.address])
    const browser = await launchChromium()
    onTestFinished(() => browser.close())
    const page = await browser.newPage()
    await openDashboard(page, directoryOf('a'))
    await page.getByLabel('Move till').click()
    await page.locator('dialog select').selectOption('b')
    await page.locator('dialog [type=checkbox]').check()
    await page.locator('dialog [type=submit]').click()
    await expect.poll(() => page.getByRole('status').innerText(), { timeout: 60_000 }).toContain('till runs on b')
  },
)
