import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openControlSocket } from '@dwcp/base'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { runDashboard } from '../../src/dashboard/dashboard.ts'
import { createOutput } from '../../src/terminal/output.ts'
import { hasChromium, launchChromium } from '../chromium.ts'
import { largeFleet, pageOfLargeFleet } from '../large-fleet.ts'

test.runIf(hasChromium && IS_WHOLE).each([false, true])(
  'the dashboard lists 500 nodes page by page, with the sick ones first, and draws no links (the node sends a page: %s)',
  async (isPaged) => {
    const home = await mkdtemp(join(tmpdir(), 'dwcp-dashboard-'))
    onTestFinished(() => rm(home, { recursive: true, force: true }))
    const fleet = largeFleet()
    const nodes = fleet.nodes.map(({ id, state }) => ({ id, state: state === 'alive' ? 'obeys' : 'silent' }))
    await using _socket = await openControlSocket(home, {
      fleet: async (args) => (isPaged ? pageOfLargeFleet(args) : fleet),
      'fleet-watch': async () => undefined,
      whoami: async () => ({}),
      flags: async () => ({ flags: {}, orders: [], nodes }),
      'spec.list': async () => ({ specs: [] }),
      'audit.list': async () => ({ records: [] }),
      'control.overview': async () => ({ workloads: [], backups: [] }),
    })
    const printed = Promise.withResolvers<{ url: string }>()
    const output = createOutput({ json: true, screen: { write: (line: string) => printed.resolve(JSON.parse(line)) }, env: {} })
    const stop = new AbortController()
    const listen = { host: '127.0.0.1', port: 0 }
    const ended = runDashboard({ directories: [home], listen, trustsNetwork: false, output, signal: stop.signal })
    onTestFinished(() => (stop.abort(), ended))
    const browser = await launchChromium()
    onTestFinished(() => browser.close())
    const page = await browser.newPage({ viewport: { width: 1400, height: 900 } })
    page.setDefaultTimeout(60_000)
    const see = (selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).first().waitFor()
    const countElements = (): Promise<number> => page.locator('main *').count()

    await page.goto((await printed.promise).url)
    await see('[aria-label=Problems]', /151 problems.*node-7: its disk is full/)
    await see('.totals', /900 of 1,000 running.*100 down.*450 of 500/)
    expect(await countElements()).toBeLessThan(2000)
    await page.getByRole('link', { name: 'All 500 nodes' }).click()
    await see('section[aria-label=Nodes]', /449 alive, 50 gone, 1 disk full.*node-7\s*disk full.*node-450\s*gone.*1–25 of \d+/)
    await see('section[aria-label=Nodes]', isPaged ? 'of 151' : 'of 500')
    await see('[aria-label=Links]', /Links of node-0.*1–25 of 445/)
    expect(await page.locator('.picture').count()).toBe(0)
    expect(await countElements()).toBeLessThan(2000)

    await page.getByLabel('Filter nodes').fill('rack=r42 alive')
    await page.getByRole('radio', { name: 'node-342' }).check()
    expect(await page.locator('[name=node]').count()).toBe(5)
    await see('.details', /node-342.*room-342, room-792/)
    await page.getByLabel('Filter nodes').fill('')
    await see('.details', /node-342.*room-342, room-792/)
    await page.locator('nav').getByText('Workloads').click()
    await page.getByLabel('Filter workloads').fill('room-799')
    await page.getByRole('link', { name: 'room-799' }).click()
    await see('[aria-label=Copies]', /node-349\s*owner/)
    await page.locator('nav').getByText('Nodes').click()
    await page.setViewportSize({ width: 360, height: 700 })
    await expect.poll(() => page.evaluate('document.documentElement.scrollWidth - innerWidth'), { timeout: 30_000 }).toBeLessThanOrEqual(0)
    await page.locator('nav').getByText('Cluster').click()
    await see('[aria-label=Flags] tbody', /^50 nodes, such as node-450\s*each does not answer$/)
  },
  240_000,
)
