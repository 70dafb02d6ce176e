// Jobs, incidents and the orders that say what they expect, in a real browser and on nodes that are processes.
import { mkdirSync, writeFileSync } from 'node:fs'
import { inspectHost } from '@dwcp/core/machines'
import { reservePort } from '@dwcp/sim'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { hasChromium, launchChromium } from '../chromium.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'
import { openDashboard } from './open-dashboard.ts'

const WAIT = { timeout: 45_000 }
const { problem } = await inspectHost()

describe.skipIf(!hasChromium)('in Chromium', { timeout: 280_000 }, () => {
  const { directoryOf, dwcp, start } = twoBuilds('')
  let browser: Browser
  let page: Page
  beforeAll(async () => void (browser = await launchChromium()), WAIT.timeout)
  afterAll(() => browser.close(), WAIT.timeout)
  beforeEach(async () => {
    page = await browser.newPage()
    page.setDefaultTimeout(WAIT.timeout)
    return () => page.close()
  }, WAIT.timeout)

  const onA = (words: string): Promise<string> => dwcp('today', ...words.split(' '), '--dir', directoryOf('a'))
  const see = (selector: string, hasText: string | RegExp) =>
    page
      .locator(selector, { hasText })
      .first()
      .waitFor()
      .catch(async (cause: unknown) => {
        throw new Error(`no ${selector} has ${hasText} in: ${await page.innerText('body')}`, { cause })
      })
  const go = (route: string) => page.goto(`${page.url().split('#')[0]}#/${route}`)
  const press = (name: string) => page.getByRole('button', { name, exact: true }).first().click()
  const submit = () => page.locator('dialog [type=submit]').click()
  const commands = () => page.locator('[aria-label=Commands] button').allInnerTexts()
  async function outcome(text: string | RegExp): Promise<void> {
    await see('dialog', text)
    await page.keyboard.press('Escape')
  }
  async function askToMove(name: string, to: string): Promise<void> {
    await go(`workloads/${name}`)
    await press('Move…')
    await page.locator('dialog select').selectOption(to)
    await page.locator('dialog [type=checkbox]').check()
  }
  async function openWithToken(port: number): Promise<void> {
    vi.stubEnv('DWCP_TOKEN', await onA('token create --role deployer --name page'))
    onTestFinished(() => void vi.unstubAllEnvs())
    await openDashboard(page, `http://127.0.0.1:${port}`)
  }
  async function startGroup(flags: readonly string[] = [], ofA: readonly string[] = []) {
    const common = ['node', '--group', 'a,b,c', ...flags]
    const a = await start('today', 'a', [...common, ...ofA])
    const [b, c] = await Promise.all(['b', 'c'].map((id) => start('today', id, [...common, '--join', a.address])))
    await expect.poll(() => onA('fleet'), WAIT).toContain('3 of 3 alive')
    return { b: b?.child, c: c?.child }
  }

  test('an order is refused when its workload has moved or was replaced, and a node is drained and opened again', async () => {
    await startGroup()
    await onA('start kv --id cart --durable')
    await openDashboard(page, directoryOf('a'))
    await askToMove('cart', 'auto')
    await onA('migrate cart --to b --exceed-downtime')
    await submit()
    await outcome('expects cart on a, but it is on b')

    await see('.facts', /Node\s*b/)
    await press('Stop…')
    await see('dialog', 'cart on b')
    await onA('end cart --yes')
    await onA('start kv --id cart --durable --on b')
    await submit()
    await outcome('that name now belongs to')
    await see('.title', /cart\s*running/)

    await press('Stop…')
    await submit()
    await outcome('cart is stopped')
    await see('.title', /cart\s*stopped/)
    await askToMove('cart', 'c')
    await submit()
    await outcome('cart is stopped on c.')
    await see('[aria-label=Decisions]', /move cart by local.*it has moved from b to c/)

    await go('nodes/c')
    await press('Drain…')
    await see('dialog', 'It now has cart')
    await submit()
    await outcome(/c was drained\.\s*Moved: cart → [ab]/)
    await see('[aria-label="Jobs of c"]', /drain c\s+succeeded/)
    await see('.details', 'draining')
    await press('Undo the drain')
    await outcome('c takes workloads and copies again')
    await see('.details', 'alive')
    await go('')
    await see('[aria-label=Decisions]', /drain c by local.*has moved cart to [ab]/)
    await go('nodes/zzz')
    await see('main', 'No node is named zzz.')
  })

  test('a move says what it awaits, outlives its page and is cancelled, and the death of a node leaves incidents', async () => {
    const { b, c } = await startGroup()
    await onA('start kv --id cart --durable --on c')
    await onA('start kv --id cache --on c')
    await onA('start kv --id till')
    await openDashboard(page, directoryOf('a'))

    // A move waits only 5 s for a silent target, which is too short to load a page on a busy host.
    await askToMove('till', 'b')
    b?.kill('SIGSTOP')
    await submit()
    await see('dialog', /It waits for b to .*at most \d+ s.*It has run for \d+ s/)
    await page.goto('about:blank')
    b?.kill('SIGCONT')
    await page.goBack()
    await see('.facts', /Node\s*b/)
    await askToMove('till', 'c')
    c?.kill('SIGSTOP')
    await submit()
    await see('dialog', 'It waits for c')
    await page.keyboard.press('Escape')
    await press('Cancel the move of till')
    await submit()
    await outcome('The move was cancelled, so till stayed on b')
    await see('[aria-label=Decisions] article:not(.gone)', /move till by local.*from b to c was cancelled/)

    c?.kill('SIGKILL')
    await go('')
    await see('[aria-label=Incidents]', /failover cart c → [ab]/)
    await see('[aria-label=Incidents]', /loss cache on c/)
    await page.locator('nav').getByText('Jobs').click()
    await page.getByLabel('Filter jobs').fill('cancelled')
    await expect.poll(() => page.locator('article').allInnerTexts(), WAIT).toEqual([expect.stringContaining('b → c')])
    await page.getByRole('link', { name: 'till' }).click()
    await see('.title', 'till')
    await page.goBack()
    await expect.poll(() => page.getByLabel('Filter jobs').inputValue(), WAIT).toBe('cancelled')
  })

  test('over the API, a move outlives its dialog, and a cancellation that comes too late says so', async () => {
    const port = await reservePort()
    const { b } = await startGroup([], ['--api', `127.0.0.1:${port}`])
    await onA('start kv --id till')
    await openWithToken(port)
    await askToMove('till', 'b')
    b?.kill('SIGSTOP')
    await submit()
    await see('dialog', 'It waits for b')
    await page.keyboard.press('Escape')
    await press('Cancel the move of till')
    b?.kill('SIGCONT')
    await see('[aria-label=Jobs]', 'succeeded')
    await submit()
    await outcome(/too late to cancel: the move has succeeded.*a → b/)
  })

  test('a spec is partly stopped, one that says stopped has no Start, a phone shows states, and a revoked token is named', async () => {
    const port = await reservePort()
    await start('today', 'a', ['node', '--group', 'a', '--api', `127.0.0.1:${port}`])
    const long = 'a-very-long-name-'.repeat(3) + 'end'
    const spec = (name: string, more: string): string => `kind: workload\nname: ${name}\nprogram: kv\n${more}`
    writeFileSync(directoryOf('specs.yaml'), [spec('room', 'count: 2'), spec(long, '')].join('\n---\n'))
    await onA(`apply ${directoryOf('specs.yaml')} --wait`)
    writeFileSync(directoryOf('specs.yaml'), spec(long, 'stopped: true'))
    await onA(`apply ${directoryOf('specs.yaml')} --wait`)
    await onA('stop room-1')
    await openWithToken(port)
    await see('[aria-label=Specs] tr', /room\s*partly stopped/)
    await go('specs/room')
    await expect.poll(commands, WAIT).toEqual(['Start', 'Stop…', 'Delete…'])
    await press('Stop…')
    await submit()
    await outcome('room is stopped')
    await see('.title', /room\s*stopped/)
    await go(`workloads/${long}`)
    await see('.title', /end\s*stopped/)
    await expect.poll(commands, WAIT).toEqual(['Move…', 'Delete…'])
    await go('nodes/a')
    await see('.details', 'Stopped')
    expect(await page.locator('.details button').count()).toBe(0)

    await page.setViewportSize({ width: 360, height: 700 })
    await go('workloads')
    const { x = 360, width = 0 } = (await page.locator('tr', { hasText: long }).locator('.state').boundingBox()) ?? {}
    expect(x + width).toBeLessThan(350)
    expect(await page.evaluate('document.documentElement.scrollWidth - innerWidth')).toBeLessThanOrEqual(0)
    await onA('token revoke page')
    await see('[role=alert]', /refuses the token of this dashboard.*revoked/)
  })

  test.skipIf(problem !== undefined)('a machine has snapshots, and is counted, copied and moved while it is off', async () => {
    try {
      mkdirSync(directoryOf('definitions'))
      // Its boot sector halts, so the guest ignores the power button.
      const image = Buffer.alloc(1 << 20).fill(Buffer.from('faf4', 'hex'), 0, 510)
      writeFileSync(directoryOf('image'), image.fill(Buffer.from('55aa', 'hex'), 510, 512))
      await startGroup(['--machines', directoryOf('definitions')])
      await onA(`start --disk-image ${directoryOf('image')} --memory 32MiB --disk 8MiB --id db --durable --replicas 2`)
      await openDashboard(page, directoryOf('a'))
      await go('workloads/db')
      await see('[aria-label=Console]', 'has written nothing')
      await press('Take a snapshot…')
      await see('dialog:has(input:focus)', 'it is no backup')
      await page.keyboard.type('<i>')
      await page.getByLabel('Description').fill('<b>first</b>')
      await submit()
      await see('dialog:has(input:focus) .trouble', 'name')
      await page.locator('dialog [name=name]').fill('one')
      await submit()
      await outcome('The snapshot one is taken')
      await see('[aria-label=Snapshots] li', 'one <b>first</b>')
      await press('Restore…')
      await see('dialog:has(input:focus)', 'would get the disks of')
      await page.keyboard.type('db\n')
      await outcome('db has the disks of one, and runs on a')
      await see('[aria-label=Jobs]', /restore db one succeeded.*snapshot db one succeeded/)

      await see('[aria-label=Copies]', '3 of 3 copies')
      await onA('stop db --timeout 0s')
      await see('[aria-label=Console]', 'The machine is off')
      await see('[aria-label=Copies]', /3 of 3 copies.*owner.*replica.*replica/)
      await go('nodes/a')
      await see('[role=option]', 'a, alive, 1 workload')
      await see('.details', /Stopped\s*db/)
      await go('nodes/b')
      await see('.details', /Has replicas of\s*db/)
      await askToMove('db', 'b')
      await submit()
      await outcome('db is off, and its disks are on b')

      await see('.facts', /Node\s*b/)
      await press('Start')
      await outcome('db runs again')
      await press('Stop…')
      await submit()
      await outcome(/Waiting for the guest to shut down\. After 90 s.*It has run for [1-9]/)
    } finally {
      for (const pid of processesIn(directoryOf(''))) process.kill(pid, 'SIGKILL')
    }
  })
})
