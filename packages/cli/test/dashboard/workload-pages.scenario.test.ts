// The pages about workloads, in a real browser: with a real group, and with a stand-in for a fleet that is too large for a test.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openControlSocket } from '@dwcp/base'
import { startControl } from '@dwcp/control'
import { startNode } from '@dwcp/core'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hasChromium, launchChromium } from '../chromium.ts'
import { run } from '../command-line.ts'
import { openDashboard } from './open-dashboard.ts'

const WAIT = { timeout: 90_000 }

describe.skipIf(!hasChromium)('in Chromium', { timeout: 300_000 }, () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-pages-'))
  let browser: Browser
  let page: Page
  beforeAll(async () => void (browser = await launchChromium()), WAIT.timeout)
  afterAll(async () => {
    await browser.close()
    rmSync(home, { recursive: true, force: true })
  }, WAIT.timeout)

  async function open(directory: string, isReadOnly = false): Promise<void> {
    await page?.close()
    page = await browser.newPage()
    page.setDefaultTimeout(WAIT.timeout)
    await openDashboard(page, directory, isReadOnly)
  }
  const see = (selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).first().waitFor()
  const post = (name: string, args: object): Promise<string> =>
    page.evaluate(`fetch('v1/${name}', { method: 'POST', body: '${JSON.stringify(args)}' }).then((answer) => answer.text())`)
  async function order(button: string, question: string | RegExp | undefined, outcome: string): Promise<void> {
    await page.getByRole('button', { name: button, exact: true }).press('Enter')
    if (question !== undefined) {
      await see('dialog', question)
      for (const key of ['Tab', 'Enter']) await page.keyboard.press(key)
    }
    await see('dialog', outcome)
    await page.keyboard.press('Escape')
  }

  test('the page of a lost workload names its backup, and gives it up only while it is lost', async () => {
    const directory = join(home, 'wiped')
    const options = { id: 'a', dataDirectory: directory, plaintext: true, control: true, group: { members: ['a'] } } as const
    const dwcp = async (...words: readonly string[]): Promise<void> =>
      expect(await run(...words, '--dir', directory)).toMatchObject({ status: 0 })
    {
      await using node = await startNode(options)
      await using _control = startControl(node)
      for (const id of ['cart', 'till']) await dwcp('start', 'kv', '--id', id, '--durable')
      await dwcp('backup', 'run', '--to', join(home, 'backups'))
    }
    rmSync(join(directory, 'durable'), { recursive: true })
    await using node = await startNode(options)
    await using _control = startControl(node)
    await open(directory)
    const askToEnd = async (name: string): Promise<void> => {
      await page.goto(`${page.url().split('#')[0]}#/workloads/${name}`)
      await see('.why', `the newest backup with ${name}`)
      await page.getByRole('button', { name: 'End…' }).click()
      await see('dialog:has(input:focus)', `the newest backup with ${name}`)
    }
    await askToEnd('cart')
    await dwcp('backup', 'restore', '--workload', 'cart', '--in-place', '--yes')
    await page.keyboard.type('cart\n')
    await see('dialog', 'cart is no longer lost, so nothing was done')
    await page.keyboard.press('Escape')
    await askToEnd('till')
    await page.keyboard.type('till\n')
    await see('dialog', 'The lost state of till is given up')
    expect(node.workloads().flatMap(({ id, state }) => (state === 'ended' ? [] : [id]))).toEqual(['cart'])

    await page.keyboard.press('Escape')
    await dwcp('backup', 'restore', '--workload', 'cart', '--as', 'cart2', '--yes')
    await expect(node.operations.call('end', { workload: 'cart', uid: 'former' })).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
    await page.goto(`${page.url().split('#')[0]}#/workloads/cart`)
    await see('[aria-label=Jobs]', /restore cart as cart2, from a backup succeeded.*restore cart in place, from a backup succeeded/)
    await see('[aria-label=Decisions]', 'has failed, since the name was taken, or the workload had moved or was replaced')
  })

  test('a workload has a page, on which a deployer rolls it back, stops, starts and deletes it, and a viewer does nothing', async () => {
    const directory = join(home, 'a')
    await using node = await startNode({ id: 'a', dataDirectory: directory, plaintext: true, control: true, group: { members: ['a'] } })
    await using control = startControl(node)
    writeFileSync(join(home, 'cart.ts'), `export default class { n = 0; add() { console.warn('<b>added</b>'); return ++this.n } }`)
    for (const size of ['small', 'large']) {
      writeFileSync(join(home, 'cart.yaml'), `kind: workload\nname: shop/cart\nprogram: ./cart.ts\nenv: { SIZE: ${size} }`)
      expect(await run('apply', join(home, 'cart.yaml'), '--wait', '--dir', directory)).toMatchObject({ status: 0 })
    }
    const add = (): Promise<unknown> => node.programs.call({ workload: 'shop/cart' }, 'add', [])
    expect(await add()).toBe(1)
    await control.apply([{ kind: 'backup', name: 'nightly', to: join(home, 'cart.ts', 'backups'), every: '24h', node: 'a' }])

    await open(directory, true)
    await see('[aria-label=Problems]', 'the backup schedule nightly has failed')
    await see('.totals', /Last backup\s*none\s*no backup\s*1 failed\s*Store\s*[\d.]+ \w+ of 1 GiB/)
    await page.locator('[aria-label=Problems] a').click()
    await see('[aria-label=Backups] tr', /nightly\s*failed.*never.*ENOTDIR/)
    await page.goto(`${page.url().split('#')[0]}#/workloads/shop/cart`)
    await see('[aria-label=History]', 'Revision 2')
    await see('[aria-label=Logs]', 'need the role deployer')
    expect(await page.locator('main button').count()).toBe(0)
    for (const name of [
      'stop',
      'end',
      'drain',
      'undrain',
      'jobs.cancel',
      'snapshot.take',
      'snapshot.restore',
      'logs.read',
      'spec.retry',
      'strict/spec.delete',
    ])
      expect(await post(name, { workload: 'shop/cart', name: 'shop/cart' }), name).toContain('ERR_CORE_DENIED')

    await open(directory)
    await page.locator('[aria-label=Specs]').getByText('shop/cart').click()
    await page.reload()
    await see('.title', /shop\/cart\s*running/)
    await see('[aria-label=Logs] p', /warn\s*<b>added<\/b>/)
    await see('[aria-label=Copies]', /1 of 1 copies.*owner/)
    await see('[aria-label=Decisions] article', /start shop\/cart by loop/)
    await see('[aria-label=Charts]', /: 1, of which 0 failed.*Memory\s*[\d.]+ MiB/)
    expect(await page.locator('[aria-label=Charts] canvas').count()).toBe(5)

    await order('Roll back…', /returns to revision 1.*large → .*small/, 'that of revision 1 again')
    await see('[aria-label=History] article', /Revision 3 current.*rollback to revision 1/)
    await control.wait([{ kind: 'workload', name: 'shop/cart' }])
    await order('Stop…', 'Its state and its copies are kept', 'is stopped')
    await expect(add()).rejects.toMatchObject({ code: 'ERR_CORE_STOPPED' })
    await order('Start', undefined, 'runs again')
    expect(await add()).toBe(2)
    expect(await post('spec.retry', { name: 'shop/cart' })).toContain('"change":"retried"')
    expect(await post('spec.delete', { kind: 'backup', name: 'nightly' })).toContain('ERR_CONTROL_UNKNOWN')

    await page.getByRole('button', { name: 'Delete…' }).click()
    await see('dialog:has(input:focus)', 'state would be deleted')
    await post('spec.retry', { name: 'shop/cart' })
    await page.keyboard.type('shop/cart\n')
    await see('dialog', 'has changed since you were asked')
    await page.keyboard.press('Escape')
    await page.getByRole('button', { name: 'Delete…' }).click()
    await see('dialog:has(input:focus)', 'state would be deleted')
    await page.keyboard.type('shop/car\n')
    expect(await add()).toBe(3)
    await page.keyboard.type('t\n')
    await see('dialog', 'shop/cart is deleted')
    await see('main', 'No workload is named shop/cart')

    await node.operations.call('run', { program: 'kv', id: 'loose' })
    await page.goto(`${page.url().split('#')[0]}#/workloads/loose`)
    await page.getByRole('button', { name: 'End…' }).click()
    await see('dialog:has(input:focus)', 'loose would end on a')
    await page.keyboard.type('loose\n')
    await see('dialog', 'loose has ended')
    expect(node.workloads().filter(({ id, state }) => id === 'loose' && state === 'running')).toEqual([])
  })

  test('of a thousand workloads, the broken one comes first, each is found by keyboard, and a narrow window has room', async () => {
    const names = Array.from({ length: 999 }, (_, index) => `room-${index}`)
    const common = { node: 'a', epoch: 1, status: 'running', demand: { cpuMilli: 100, memoryBytes: 2 ** 26 } }
    const fleet = {
      name: 'test',
      self: 'a',
      nodes: [{ id: 'a', state: 'alive', gossips: true, labels: {} }],
      workloads: [...names.map((id) => ({ ...common, id })), { ...common, id: 'vm', kind: 'qemu', outlivesNode: true }],
      links: [],
      problems: [...names.slice(0, 16).map((message) => ({ kind: 'spec', message })), { kind: 'backup', message: 'a backup has failed' }],
      group: { hasMajority: true, leader: 'a', voters: ['a'], answering: ['a'] },
    }
    const halted = { state: 'halted', why: 'its release does worse' }
    const spec = { kind: 'workload', name: 'room', program: 'kv', count: 999 }
    const applied: unknown[] = []
    await using _socket = await openControlSocket(home, {
      fleet: async () => fleet,
      'fleet-watch': async () => undefined,
      whoami: async () => ({}),
      'spec.list': async () => ({ specs: [{ kind: 'workload', name: 'room', spec, ...halted, workloads: 999, running: 998 }] }),
      'spec.apply': async (args) => applied.push(args),
      'control.overview': async () => ({
        workloads: names.map((name) => ({ name, spec: 'room', ...(name === 'room-700' ? halted : { state: 'running', why: '' }) })),
        backups: [],
      }),
      'console.read': async ({ from }) => ({ data: from === undefined ? btoa('\u001b[32mlogin:\u001b[0m root') : '', next: 20 }),
    })
    await open(home)
    await page.setViewportSize({ width: 360, height: 700 })
    const overflow = (): Promise<number> => page.evaluate('document.documentElement.scrollWidth - innerWidth')
    await see('.totals', /1,000 of 1,000 running\s*1 running, halted/)
    await see('[aria-label=Problems]', /17 problems.*a backup has failed/)
    await see('[aria-label="Not declared"] tbody', /^vm/)
    expect(await overflow()).toBeLessThanOrEqual(0)
    await page.locator('[aria-label=Specs]').getByText('room', { exact: true }).press('Enter')
    await see('[aria-label=Workloads] tbody', /^room-700\s*running, halted/)
    await page.getByText('Next').press('Enter')
    await see('.footer', '26–50 of 999')
    await order('Retry…', 'forgets why it has halted', 'tries room again')
    expect(applied).toEqual([{ specs: [spec], retry: true }])
    await page.keyboard.type('/room-998')
    await expect.poll(() => page.locator('tbody tr').count(), WAIT).toBe(1)
    for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key)
    await see('.title', /room \/\s*room-998/)
    expect(await overflow()).toBeLessThanOrEqual(0)
    await page.goto(`${page.url().split('#')[0]}#/workloads/vm`)
    await see('[aria-label=Console] .log', /^login: root$/)
  })
})
