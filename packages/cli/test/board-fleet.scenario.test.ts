// The project of `dwcp init --template board` on three nodes, with a browser at each.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { reservePort } from '@dwcp/sim'
import type { Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { hasChromium, launchChromium } from './chromium.ts'
import { run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

const NAMES = ['ann', 'bob', 'cy']
/** The painters share these cells, so the picture depends on the order of their strokes. */
const CELLS = 97
const STROKE_MS = 40

const pictureOf = (page: Page): Promise<string[]> =>
  page.locator('#board button').evaluateAll((cells) => cells.map((cell) => cell.style.getPropertyValue('--shade')))

test.skipIf(!hasChromium)('three browsers draw while the board moves, is upgraded and loses its owner', LONG, async () => {
  const home = await openHome()
  const file = join(home, 'board', 'board.ts')
  await run('init', join(home, 'board'), '--template', 'board')
  const places = await Promise.all(['a', 'b', 'c'].map(async (id) => ({ id, port: await reservePort(), http: await reservePort() })))
  const urls = places.map(({ http }) => `http://127.0.0.1:${http}`)
  const start = ({ id, port, http }: (typeof places)[number]): ReturnType<typeof startIn> => {
    const peers = places.flatMap((peer) => (peer.id === id ? [] : ['--peer', `${peer.id}=127.0.0.1:${peer.port}`]))
    const serving = ['--http', String(http), '--serve', 'board', '--socket', 'join', '--objects', 'admit']
    return startIn(home, 'node', '--node-id', id, '--listen', `127.0.0.1:${port}`, '--group', 'a,b,c', ...peers, ...serving)
  }
  const launching = NAMES.map(launchChromium)
  onTestFinished(async () => void (await Promise.all(launching.map(async (browser) => (await browser).close()))))
  const [a, b, c] = await Promise.all(places.map(start))
  if (!a || !b || !c) throw new Error('there are three nodes')
  const done = { status: 0, stderr: '' }
  await a.prints('leads the group')
  expect(await a.dwcp('start', file, '--durable', '--env', 'TITLE=Ours', '--env', `GATEWAYS=${urls.join()}`)).toMatchObject(done)
  await a.prints('copies 2/2')

  const sockets = NAMES.map((): string[] => [])
  const pages = await Promise.all(
    launching.map(async (browser, at) => {
      const page = await (await browser).newPage()
      page.setDefaultTimeout(WAIT.timeout)
      page.on('websocket', (socket) => sockets[at]?.push(new URL(socket.url()).port))
      await page.goto(`${urls[at]}/?name=${NAMES[at]}`)
      await page
        .locator('#colours input')
        .nth(at + 1)
        .dispatchEvent('click')
      return page
    }),
  )
  const presentAt = async (page: Page): Promise<string[]> => (await page.locator('#present li').allTextContents()).toSorted()
  for (const page of pages) await expect.poll(() => presentAt(page), WAIT).toEqual(NAMES)
  expect(await pages[0]?.title()).toBe('Ours')

  // On a busy machine, a browser may have given up its first attempt and joined at another node.
  const firstPorts = sockets.map((ports) => ports.splice(0).at(-1))

  let strokes = 0
  let isDrawing = true
  const drawing = Promise.all(
    pages.map(async (page) => {
      while (isDrawing) {
        await page.dispatchEvent(`[aria-label="cell ${(strokes++ * 7) % CELLS}"]`, 'click')
        await pause(STROKE_MS)
      }
    }),
  )
  // A failure of the test closes the browsers under it.
  drawing.catch(() => undefined)
  const drawsOn = async (): Promise<void> => {
    const wanted = strokes + 10
    for (const page of pages) await expect.poll(async () => Number(await page.textContent('#strokes')), WAIT).toBeGreaterThan(wanted)
  }
  await drawsOn()
  // Three browsers keep the host busy, so the default budget for the pause may be too small.
  const move = () => a.dwcp('migrate', 'board', '--to', 'b', '--downtime', '10s')
  let moved = await move()
  // A keeper that is slow for a second is replaced, and then asks for another try. The strokes must survive that too.
  for (let tries = 1; tries < 4 && moved.stderr.includes('has stopped keeping'); tries++) {
    await drawsOn()
    moved = await move()
  }
  expect(moved.status, moved.stderr).toBe(0)
  await drawsOn()
  await writeFile(file, (await readFile(file, 'utf8')).replace('has left', 'has gone home'))
  expect(await b.dwcp('upgrade', 'board', file), b.printed()).toMatchObject(done)
  await drawsOn()
  await expect.poll(async () => (await b.dwcp('ps')).stdout, WAIT).toMatch(/board +running.* 2\/2/)
  expect(sockets.flat()).toEqual([])
  await b.stop('SIGKILL')
  await drawsOn()
  isDrawing = false
  await drawing

  for (const page of pages) await expect.poll(() => page.locator('.waiting').count(), WAIT).toBe(0)
  const stored = [...(await (await fetch(`${urls[0]}/objects/lobby/picture.svg`)).text()).matchAll(/fill="(#\w+)"/g)].map(
    ([, fill]) => fill,
  )
  expect(new Set(stored).size).toBe(NAMES.length + 1)
  for (const page of pages) {
    await expect.poll(() => page.textContent('#strokes'), WAIT).toBe(String(strokes))
    expect(await pictureOf(page)).toEqual(stored)
    expect(await presentAt(page)).toEqual(NAMES)
  }
  // Only the browser whose gateway has died has needed another socket.
  expect(sockets.map((ports) => ports.length > 0)).toEqual(firstPorts.map((port) => port === String(places[1]?.http)))

  await pages[2]?.goto('about:blank')
  for (const page of pages.slice(0, 2)) await expect.poll(() => presentAt(page), WAIT).toEqual(['ann', 'bob'])
  await expect.poll(async () => (await c.dwcp('logs', 'board', '--object', 'lobby')).stdout, WAIT).toContain('cy has gone home')

  await writeFile(join(home, 'key'), 'sesame')
  expect(await c.dwcp('secret', 'set', 'board', 'ADMIN_KEY', '--file', join(home, 'key'))).toMatchObject({ status: 0 })
  const deleteWith = async (key: string): Promise<number> =>
    (await fetch(`${urls[2]}/objects/lobby`, { method: 'DELETE', headers: { authorization: `Bearer ${key}` } })).status
  expect([await deleteWith('guess'), await deleteWith('sesame')]).toEqual([403, 200])
  expect((await fetch(`${urls[0]}/objects/lobby/picture.svg`)).status).toBe(403)
})
