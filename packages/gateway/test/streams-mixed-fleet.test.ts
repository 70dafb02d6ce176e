// DWCP_FOURTH_RELEASE names a build of 3.1.0, whose classes, nodes and gateways know only whole bodies.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type DwcpNode, startNode } from '@dwcp/core'
import { expect, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { buildStreamer, errorOf, optionsOf, startOrigin } from './stream-stage.ts'
import type Streamer from './streamer.ts'

const RELEASED = process.env['DWCP_FOURTH_RELEASE'] ?? ''
const entryOf = (name: string): string => join(RELEASED, 'packages', name, 'dist/index.js')
const released = (name: string) => import(pathToFileURL(entryOf(name)).href)
const mixed = test.skipIf(RELEASED === '' || !existsSync(entryOf('gateway'))).each([false, true])
const LONG = { timeout: 120_000 }
const LARGE = 2 << 20

mixed('a released class gets and gives whole bodies of at most 1 MiB (sleeps: %s)', LONG, async (sleeps) => {
  await using node = await startNode(optionsOf('a'))
  const origin = await startOrigin()
  await node.run(await buildStreamer(sleeps, (await released('program')).buildProgram), { id: 'streamer', durable: true })
  const streamer = node.program<Streamer>('streamer')
  const opened = streamer.open(origin.url)
  const response = await origin.next()
  response.write('one ', () => setTimeout(() => response.end('two'), 100))
  await opened
  expect(await streamer.piece()).toBe('one two')
  const refused = errorOf(streamer.open(origin.url))
  ;(await origin.next()).end(Buffer.alloc(LARGE))
  expect(await refused).toMatchObject({ message: expect.stringContaining('larger than the limit of 1 MiB') })
  await using web = await serveProgram(node, 'streamer')
  const slow = await fetch(`${web.url}/slow`)
  expect([slow.headers.get('content-length'), await slow.text()]).toEqual(['7', 'one two'])
})

mixed('a class of today works on a released node and behind a released gateway (sleeps: %s)', LONG, async (sleeps) => {
  await using older: DwcpNode = await (await released('dwcp')).startNode(optionsOf('a'))
  await using node = await startNode(optionsOf('b'))
  const origin = await startOrigin()
  await node.run(await buildStreamer(sleeps), { id: 'streamer', durable: true })
  const [ann, bob] = ['ann', 'bob'].map((name) => node.program<Streamer>('streamer', name))
  if (!ann || !bob) throw new Error('there are two objects')
  for (const one of [ann, bob]) await Promise.all([one.open(origin.url), origin.next().then((response) => response.write('one'))])
  expect(await ann.piece()).toBe('one')
  await node.migrate('streamer', older.address)
  await expect(ann.piece()).rejects.toThrow('was cut off')
  const texts = bob.texts()
  const repeated = await origin.next()
  repeated.end('whole')
  expect(await texts).toEqual(['whole', 'whole'])
  expect(repeated.req.headers['idempotency-key']).toBe(origin.responses[1]?.req.headers['idempotency-key'])
  const aborted = errorOf(ann.open(origin.url))
  await origin.next()
  await ann.abort()
  expect(await aborted).toMatchObject({ name: 'AbortError' })

  await using web = await serveProgram(node, 'streamer')
  expect((await (await fetch(`${web.url}/bytes?bytes=${LARGE}`)).arrayBuffer()).byteLength).toBe(LARGE)
  await using olderWeb = await (await released('gateway')).serveProgram(older, 'streamer')
  expect(await (await fetch(`${olderWeb.url}/slow`)).text()).toBe('one two')
  expect((await fetch(`${olderWeb.url}/bytes?bytes=${LARGE}`)).status).toBe(500)
  await expect(older.program<Streamer>('streamer').fetch(`/bytes?bytes=${LARGE}`)).rejects.toThrow('1048576 are allowed')
})
