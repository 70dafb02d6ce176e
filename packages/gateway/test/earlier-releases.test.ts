// Today's gateway serves the classes that 3.0.0 and 3.1.0 have built. `npm run test:released` runs this.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { statusOf } from './harness.ts'
import { buildStreamer, errorOf, optionsOf, startOrigin } from './stream-stage.ts'
import type Streamer from './streamer.ts'

const THIRD_RELEASE = process.env['DWCP_THIRD_RELEASE'] ?? ''
const FOURTH_RELEASE = process.env['DWCP_FOURTH_RELEASE'] ?? ''
const LONG = { timeout: 120_000 }
const load = (release: string, name: string) => import(pathToFileURL(join(release, 'packages', name, 'dist/index.js')).href)
const SOURCE = `import { Feed } from '@dwcp/program'
export default class Room {
  said = new Feed()
  say(text) { this.said.push(text) }
  admit(request) { return request.headers.has('x-member') }
  fetch() { return new Response() }
}`

test.skipIf(THIRD_RELEASE === '')('a class of 3.0.0 refuses visitors until it is upgraded', LONG, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-objects-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const file = join(folder, 'room.ts')
  await writeFile(file, SOURCE)
  const { buildProgram: buildFormer } = await load(THIRD_RELEASE, 'program')
  await using node = await startNode({ id: 'a', dataDirectory: join(folder, 'a'), plaintext: true })
  await node.run(await buildFormer(file), { id: 'room', durable: true })
  await node.program<{ fetch(request: Request): Response }>('room', 'early').fetch('/')
  await using web = await serveProgram(node, 'room', { objects: 'admit', publicMain: true })
  const visit = (name: string, headers = {}): Promise<unknown> => statusOf(`${web.url}/objects/${name}`, headers)
  const list = (): Promise<unknown> => node.operations.call('objects', { workload: 'room' })
  expect(await statusOf(web.url)).toBe(200)
  expect(await visit('first', { 'x-member': '1' })).toBeGreaterThanOrEqual(400)
  await expect(list()).rejects.toThrow('built by an older DWCP')

  // The released class knows no request that readers share, so this one asks alone until the upgrade.
  const events = node.programs.follow({ workload: 'room' }, 'said', { from: 0 })[Symbol.asyncIterator]()
  async function hear(text: string): Promise<unknown> {
    const next = events.next()
    await sleep(200)
    await node.program<{ say(text: string): void }>('room').say(text)
    return (await next).value
  }
  expect(await hear('before')).toEqual({ position: 0, event: 'before' })

  await node.upgrade('room', await buildProgram(file))
  expect(await hear('after')).toEqual({ position: 1, event: 'after' })
  expect([await visit('member', { 'x-member': '1' }), await visit('stranger')]).toEqual([200, 403])
  expect(await list()).toMatchObject({ objects: [{ name: 'early' }, { name: 'member' }] })
})

test.skipIf(FOURTH_RELEASE === '').each([false, true])(
  'a class of 3.1.0 gets and gives whole bodies of at most 1 MiB (sleeps: %s)',
  LONG,
  async (sleeps) => {
    await using node = await startNode(optionsOf('a'))
    const origin = await startOrigin()
    await node.run(await buildStreamer(sleeps, (await load(FOURTH_RELEASE, 'program')).buildProgram), { id: 'streamer', durable: true })
    const streamer = node.program<Streamer>('streamer')
    const opened = streamer.open(origin.url)
    const response = await origin.next()
    response.write('one ', () => setTimeout(() => response.end('two'), 100))
    await opened
    expect(await streamer.piece()).toBe('one two')
    const refused = errorOf(streamer.open(origin.url))
    ;(await origin.next()).end(Buffer.alloc(2 << 20))
    expect(await refused).toMatchObject({ message: expect.stringContaining('larger than the limit of 1 MiB') })
    await using web = await serveProgram(node, 'streamer')
    const slow = await fetch(`${web.url}/slow`)
    expect([slow.headers.get('content-length'), await slow.text()]).toEqual(['7', 'one two'])
  },
)
