import type { DwcpNode } from '@dwcp/core'
import { silentLogger } from '@dwcp/interface'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { buildRoom, collect, idsOf, open, startPair, statusOf, WAIT } from './harness.ts'
import type Room from './room.ts'

let pair: Awaited<ReturnType<typeof startPair>>
let a: DwcpNode

beforeAll(async () => {
  pair = await startPair()
  a = pair.a
  await a.run(await buildRoom(), { id: 'room', shards: 3 })
}, 60_000)
afterAll(() => pair.close())

interface Page {
  readonly objects: readonly { readonly name: string; readonly shard: string }[]
  readonly count: number
  readonly next?: string
}

const MEMBER = { 'x-member': 'yes' }
const list = (args: object): Promise<Page> => pair.b.operations.call('objects', { workload: 'room', ...args }) as Promise<Page>
const namesOf = async (prefix: string): Promise<readonly string[]> => (await list({ prefix })).objects.map(({ name }) => name)

test('without the option, a URL below /objects reaches the main object', async () => {
  await using web = await serveProgram(a, 'room', { feeds: ['said'] })
  for (const path of ['/objects/plain', '/objects/plain/feeds/said', '/objects/%']) expect(await statusOf(web.url + path)).toBe(201)
  expect(await namesOf('plain')).toEqual([])
})

test('a request reaches the object that its URL names, if the class lets it in', async () => {
  await using web = await serveProgram(pair.b, 'room', { objects: 'admit', feeds: ['said'] })
  const statuses = {
    '/objects/url%20%C3%A4%2Fb/page?x=1': 201,
    '/objects/url-x/feeds/short': 201,
    '/objects/%': 400,
    [`/objects/url${'x'.repeat(1022)}`]: 400,
    '/objects/': 201,
  }
  for (const [path, status] of Object.entries(statuses)) expect([path, await statusOf(web.url + path, MEMBER)]).toEqual([path, status])
  for (const path of ['/objects/url-no', '/objects/url-no/feeds/said', '/objects/url-x']) expect(await statusOf(web.url + path)).toBe(403)
  const response = await fetch(`${web.url}/objects/url-x`, { method: 'POST', body: 'whole', headers: MEMBER })
  expect([await response.text(), await namesOf('url')]).toEqual(['whole', ['url ä/b', 'url-x']])
})

test('the main object and its feeds are behind the check too, unless it is public', async () => {
  const logged: string[] = []
  const logger = { ...silentLogger, warn: (_: unknown, text = '') => void logged.push(text) }
  await using web = await serveProgram(a, 'room', { objects: 'admit', feeds: ['said'], logger })
  for (const path of ['/', '/objects/', '/objects/a/../../page', '/feeds/said']) expect(await statusOf(web.url + path), path).toBe(403)
  expect(logged).toEqual([expect.stringContaining('--public-main')])
  expect(await statusOf(web.url, MEMBER)).toBe(201)
  const events = collect(await open(`${web.url}/feeds/said`, MEMBER))
  await a.program<Room>('room').say('checked')
  await expect.poll(events, WAIT).toContain('checked')
  await using free = await serveProgram(a, 'room', { objects: 'admit', publicMain: true })
  expect([await statusOf(free.url), await statusOf(`${free.url}/objects/ann`)]).toEqual([201, 403])
})

test('a reader follows the feed of an object until that is deleted, and cannot bring it back', async () => {
  await using web = await serveProgram(a, 'room', { objects: 'admit', feeds: ['said'] })
  const url = `${web.url}/objects/feed/feeds/said`
  const room = a.program<Room>('room', 'feed')
  const events = collect(await open(url, MEMBER))
  await a.program<Room>('room').say('main')
  await room.say('one')
  await expect.poll(events, WAIT).toContain('data: "one"')
  await room.close()
  await expect.poll(events, WAIT).toContain('ERR_PROGRAM_FEED_GAP')
  expect(idsOf(events())).toEqual([0])
  expect([await statusOf(url, { ...MEMBER, 'last-event-id': '0' }), await namesOf('feed')]).toEqual([410, []])
})

test('a check that the class lacks lets nobody in, and the log says so once', async () => {
  const logged: string[] = []
  const logger = { ...silentLogger, warn: (_: unknown, text = '') => void logged.push(text) }
  await using web = await serveProgram(a, 'room', { objects: 'admitt', logger })
  for (const name of ['lacks-1', 'lacks-2']) expect(await statusOf(`${web.url}/objects/${name}`, MEMBER)).toBe(404)
  expect([logged, await namesOf('lacks')]).toEqual([[expect.stringContaining('no method "admitt"')], []])
})

test('the pages of the list have each name of all shards once and in order, however long the names are', async () => {
  for (const [prefix, count, padding, limit] of [
    ['short', 20, '', 3],
    ['long', 200, '\u0001'.repeat(1000), 1000],
  ] as const) {
    const names = Array.from({ length: count }, (_, at) => `${prefix}${at}${padding}`)
    await Promise.all(names.map((name) => a.program<Room>('room', name).add(1)))
    const pages = [await list({ prefix, limit })]
    for (let after = pages[0]?.next; after !== undefined; after = pages.at(-1)?.next) pages.push(await list({ prefix, limit, after }))
    const objects = pages.flatMap((page) => page.objects)
    expect([objects.map(({ name }) => name), pages[0]?.count, pages.length > 1]).toEqual([names.toSorted(), count, true])
    expect(new Set(objects.map(({ shard }) => shard))).toEqual(new Set(['room', 'room~1', 'room~2']))
  }
})
