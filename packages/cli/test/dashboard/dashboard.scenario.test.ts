import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeAddress } from '@dwcp/base'
// The commands load it when first used, which takes seconds from source.
import '@dwcp/core'
import { openControlSocket } from '@dwcp/base'
import type { Address } from '@dwcp/interface'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { callNode } from '../../src/connection/control-socket.ts'
import type { FleetView } from '../../src/connection/fleet-view.ts'
import { type ForegroundOptions, runForeground } from '../../src/daemon/foreground.ts'
import { runDashboard } from '../../src/dashboard/dashboard.ts'
import { createOutput, type Output } from '../../src/terminal/output.ts'
import { hasChromium, launchChromium } from '../chromium.ts'
import { run } from '../command-line.ts'

const WAIT = { timeout: 60_000 }

let home: string
const ends: (() => Promise<void>)[] = []

/** Runs a command in this process, and returns when it has printed its first record. */
async function start(command: (context: { output: Output; signal: AbortSignal }) => Promise<void>) {
  const records: { url: string; address: Address }[] = []
  const first = Promise.withResolvers<(typeof records)[number]>()
  const stop = new AbortController()
  const write = (line: string): void => {
    records.push(JSON.parse(line))
    first.resolve(JSON.parse(line))
  }
  const ended = command({ output: createOutput({ json: true, screen: { write }, env: {} }), signal: stop.signal })
  const end = (): Promise<void> => {
    stop.abort()
    return ended
  }
  ends.unshift(end)
  await Promise.race([first.promise, ended])
  return { ...(await first.promise), records, end }
}

const startNode = (id: string, options: Partial<ForegroundOptions> = {}) =>
  start((context) =>
    runForeground({
      id,
      directory: join(home, id),
      preferredPort: 0,
      peers: {},
      mode: 'auto',
      security: { plaintext: true },
      ...options,
      ...context,
    }),
  )
const startDashboard = (id: string, place = join(home, id)) =>
  start((context) => runDashboard({ directories: [place], listen: { host: '127.0.0.1', port: 0 }, trustsNetwork: false, ...context }))

function viewOf(ids: readonly string[], ...workloads: readonly object[]): FleetView {
  return {
    name: 'test',
    self: ids[0] ?? '',
    nodes: ids.map((id, index) => ({
      id,
      state: 'alive',
      isSelf: index === 0,
      gossips: true,
      labels: {},
      isDraining: false,
      reputation: 1,
    })),
    workloads: workloads.map((each) => ({
      id: 'w',
      node: ids[0] ?? '',
      status: 'running',
      epoch: 1,
      demand: { cpuMilli: 0, memoryBytes: 0 },
      ...each,
    })),
    links: [],
  }
}

let a: Awaited<ReturnType<typeof start>>
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-dashboard-'))
  a = await startNode('a', { program: { source: 'kv', id: 'chain' } })
}, WAIT.timeout)
afterAll(async () => {
  for (const end of ends) await end()
  await rm(home, { recursive: true, force: true })
}, WAIT.timeout)

test('a link logs in once, and the server answers only its own page', async () => {
  const { url, records } = await startDashboard('a')
  const { origin, hash, pathname, host } = new URL(url)
  const ask = (path: string, headers: Record<string, string>, body?: unknown) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const options = { method: body === undefined ? 'GET' : 'POST', headers, agent: false }
      request(new URL(path, url), options, (answer) => resolve(answer.destroy()))
        .on('error', reject)
        .end(JSON.stringify(body))
    })
  const status = async (...words: Parameters<typeof ask>) => (await ask(...words)).statusCode
  const login = { token: hash.slice(1) }
  const move = { workload: 'unknown', to: 'auto' }

  expect((await ask('', {})).headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self';/)
  expect(await status('/', {})).toBe(404)
  expect(await status('events', { cookie: 'dwcp=wrong' })).toBe(401)
  expect(await status('v1/fleet-migrate', { origin }, move)).toBe(401)
  expect(await status('login', { origin }, { token: 'wrong' })).toBe(401)
  const [cookie = '', ...attributes] = (await ask('login', { origin }, login)).headers['set-cookie']?.[0]?.split('; ') ?? []
  expect(attributes).toEqual([`Path=${pathname}`, 'HttpOnly', 'SameSite=Strict'])
  expect(await status('login', { origin }, login)).toBe(401)
  expect(await status('login', { origin }, { token: records[1]?.url.split('#')[1] })).toBe(200)

  expect(await status('events', { cookie })).toBe(200)
  expect(await status('events', { cookie, host: 'other.example' })).toBe(403)
  expect(await status('v1/fleet-migrate', { cookie }, move)).toBe(403)
  expect(await status('v1/fleet-migrate', { cookie, origin: 'http://127.0.0.1:1' }, move)).toBe(403)
  expect(await status('v1/fleet-migrate', { cookie, origin }, [move])).toBe(400)
  expect(await status('v1/fleet-migrate', { cookie, origin }, { ...move, padding: 'x'.repeat(4096) })).toBe(413)
  expect(await status('v1/fleet-migrate', { cookie, origin }, move)).toBe(404)
  expect(await status('v1/flags', { origin }, {})).toBe(401)
  expect(await status('v1/flags', { cookie, origin }, {})).toBe(200)
  for (const name of ['spec.apply', 'strict/spec.apply', 'kv.delete', 'run', 'token.create'])
    expect(await status(`v1/${name}`, { cookie, origin }, {}), name).toBe(404)
  expect((await run('dashboard', '--dir', join(home, 'a'), '--listen', host)).stderr).toContain('EADDRINUSE')
})

test('the command needs a node, and consent to listen beyond loopback', async () => {
  expect((await run('dashboard', '--dir', home)).stderr).toContain('ERR_CLI_NO_NODE')
  expect((await run('dashboard', '--dir', home, '--listen', '0.0.0.0:0')).stderr).toContain('--plaintext trusted-network')
})

describe.skipIf(!hasChromium)('in Chromium', { timeout: 120_000 }, () => {
  let browser: Browser
  let page: Page
  beforeAll(async () => {
    browser = await launchChromium()
    page = await browser.newPage({ colorScheme: 'dark', reducedMotion: 'reduce' })
    page.setDefaultTimeout(WAIT.timeout)
  }, WAIT.timeout)
  afterAll(() => browser.close(), WAIT.timeout)

  const see = (selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).first().waitFor()

  test('the page shows a fleet, moves a workload by keyboard, and outlives its node', async () => {
    const faults: string[] = []
    // Chromium reports here whatever the content security policy has blocked.
    // A call to the API fails when the test ends the node.
    page.on(
      'console',
      (message) => message.type() === 'error' && !message.location().url.match(/\/v1\/(flags|jobs.list)$/) && faults.push(message.text()),
    )
    page.on('pageerror', (error) => faults.push(error.message))
    const dashboard = await startDashboard('a')
    await page.goto(dashboard.url)
    await see('[aria-label=Workloads] tr', /chain.*running/)
    expect(page.url()).not.toContain('#')
    await page.locator('nav').getByText('Nodes').press('Enter')
    await see('[role=option]', 'a, alive, 1 workload')
    await startNode('b', { fleet: { join: [writeAddress(a.address)], labels: { note: '<b>plain</b>' } } })
    await see('[role=option]', 'b, alive')

    await see('[data-theme=dark]', 'Light theme')
    await see('main:focus', 'Nodes')
    for (const key of ['Shift+Tab', 'Enter', 'Tab', 'ArrowRight']) await page.keyboard.press(key)
    await see('[data-theme=light] .details', 'note=<b>plain</b>')
    await see('.details', 'Memory reserved')
    await page.locator('nav').getByText('Workloads').press('Enter')
    await see('main:focus', 'chain')
    for (let tabs = 0; tabs < 6 && (await page.locator('[aria-label="Move chain"]:focus').count()) === 0; tabs++)
      await page.keyboard.press('Tab')
    await page.keyboard.press('Enter')
    await see('select:focus', 'auto')
    for (const key of ['Tab', 'Space', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key)
    // On a busy machine b may be suspect for a moment, and then gets nothing.
    await expect
      .poll(async () => {
        const text = await page.getByRole('status').innerText()
        if (text.includes('suspect')) {
          await page.keyboard.press('Escape')
          await page.getByLabel('Move chain').click()
          await page.locator('.primary').click()
        }
        return text
      }, WAIT)
      .toContain('runs on')
    await see('dialog', /chain runs on b.*Why there: \w+/)
    await page.keyboard.press('Escape')
    await see('tr:has(:focus)', 'chain')
    await page.goBack()
    await see('[role=option]', 'b, alive, 1 workload')
    await see('[aria-label="Jobs of a"]', 'move chain a → b succeeded')
    await see('[aria-label=Links]:has(canvas) tr', /→.*\d [mµ]?s/)

    await a.end()
    await see('[role=alert]', 'Node a does not answer')
    await startNode('a')
    await see('header', 'Live')
    expect(faults).toEqual([])

    await page.context().clearCookies()
    await page.reload()
    await see('[role=alert]', 'not logged in')
    await page.evaluate(`location.assign(${JSON.stringify(dashboard.records.at(-1)?.url)})`)
    await see('header', 'Live')
    await dashboard.end()
    await see('[role=alert]', 'dwcp dashboard does not answer')
  })

  test('over the API, the page shows specs, decisions and flags', async () => {
    const node = await startNode('g', { group: { members: ['g'] }, api: {} })
    const dir = ['--dir', join(home, 'g')]
    const file = join(home, 'specs.yaml')
    await writeFile(
      file,
      'kind: workload\nname: cart\nprogram: kv\n---\nkind: workload\nname: far\nprogram: kv\nnodeLabels: { region: <i>moon }',
    )
    expect(await run('apply', file, ...dir)).toMatchObject({ status: 0 })
    vi.stubEnv('DWCP_TOKEN', (await run('token', 'create', '--role', 'viewer', ...dir)).stdout)
    onTestFinished(() => void vi.unstubAllEnvs())
    const caller = await callNode(join(home, 'g'))
    await caller.call('flags.rollout', { steps: [50, 100], waitMs: 600_000 })
    await caller.call('flags.kill').finally(() => caller.close())
    const api = node.records.find(({ url }) => url !== undefined)?.url ?? ''
    await page.goto((await startDashboard('g', api)).url)
    await see('[aria-label=Specs] tr', /cart.*running.*g/)
    await see('[aria-label=Specs] tr', /far.*pending/)
    await see('[aria-label=Decisions] article', /start cart by loop/)
    await page.getByRole('link', { name: 'cart' }).first().click()
    await see('[aria-label=Logs]', 'need the role deployer')
    expect(await page.locator('main button').count()).toBe(0)
    const move = `fetch('v1/fleet-migrate', { method: 'POST', body: '{"workload":"cart","to":"auto"}' }).then((answer) => answer.text())`
    expect(await page.evaluate(move)).toContain('needs the role deployer')
    await page.locator('nav').getByText('Cluster').click()
    await see('[aria-label=Flags] tr', /node g.*behaves as v1/)
    await see('[aria-label=Flags] tr', /rollout.*step \d of 2/)
  })

  test('an incident is named, and what is down, short of copies, relayed or unreachable is marked', async () => {
    const view: FleetView = {
      ...viewOf(['a', 'b', 'c'], { status: 'degraded', durable: { condition: 'short of copies', keepers: ['a'], wanted: 2 } }),
      group: { hasMajority: false, voters: ['a', 'b'], answering: ['a'] },
      down: [{ id: 'ledger', node: 'b', status: 'unreachable', isDurable: true }],
      problems: [{ kind: 'member', message: 'member <i>b</i> does not answer' }],
      relayed: [{ from: 'a', to: 'b', relay: 'p' }],
      unreachable: [{ from: 'c', to: 'a', reason: 'there is no relay' }],
    }
    await using _socket = await openControlSocket(home, { fleet: async () => view, 'fleet-watch': async () => undefined })
    await page.goto((await startDashboard('.')).url)
    await see('[aria-label=Problems]', 'member <i>b</i> does not answer')
    await see('.totals', /1 unreachable.*1 of 2 voters answer no majority/)
    await see('tr:has-text("ledger")', 'unreachable')
    await see('tr', /degraded.*1\/2 on a/)
    await page.locator('nav').getByText('Nodes').click()
    await see('main:has(.picture .relayed):has(.picture .unreachable) .details', /Relayed links to\s*b by p\s*Cannot reach\s*c/)
  })

  test('a hundred nodes do not overlap, a running migration is drawn, and a failed move says why', async () => {
    const ids = Array.from({ length: 100 }, (_, index) => `node-${index}`)
    const view = viewOf(ids, { migration: { to: 'node-50', phase: 'copying', round: 2, ackedBytes: 2048 } }, { id: 'x' })
    await using _socket = await openControlSocket(home, {
      fleet: async () => view,
      'fleet-watch': async () => undefined,
      'jobs.list': async () => ({
        jobs: [{ id: '1', kind: 'move', state: 'running', node: 'node-0', workload: 'w', args: {}, startedMs: 0 }],
      }),
      'fleet-migrate': ({ to }) => Promise.reject(new Error(`${String(to)} is full`)),
    })
    await page.goto((await startDashboard('.')).url)
    await page.getByRole('link', { name: 'All 100 nodes' }).click()
    await see('main:has(.picture .migration) .timeline', 'round 2, 2 KiB arrived')
    const discs: { x: number; y: number; width: number }[] = await page
      .locator('.disc')
      .evaluateAll((all) => all.map((disc) => disc.getBoundingClientRect().toJSON()))
    const apart = discs.filter((one) => discs.every((other) => one === other || Math.hypot(one.x - other.x, one.y - other.y) > one.width))
    expect(apart).toHaveLength(100)
    await page.locator('nav').getByText('Workloads').click()
    await page.getByLabel('Move x').click()
    await page.locator('select').selectOption('node-7')
    await page.locator('.primary').click()
    await see('dialog', 'node-7 is full')
  })
})
