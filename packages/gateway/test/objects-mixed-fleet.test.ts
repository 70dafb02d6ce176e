// DWCP_THIRD_RELEASE names a build of 3.0.0. A gateway of today serves the objects of classes on its nodes, or lets nobody in.
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { statusOf, WAIT } from './harness.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const entryOf = (name: string): string => join(RELEASED, 'packages', name, 'dist/index.js')
const SOURCE = `import { Feed } from '@dwcp/program'
export default class Room {
  said = new Feed()
  say(text) { this.said.push(text) }
  admit(request) { return request.headers.has('x-member') }
  fetch() { return new Response() }
}`

test.skipIf(RELEASED === '' || !existsSync(entryOf('program')))(
  'a released class refuses visitors until it is upgraded, also on a released node',
  { timeout: 120_000 },
  async () => {
    const folder = await mkdtemp(join(tmpdir(), 'dwcp-objects-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    const file = join(folder, 'room.ts')
    await writeFile(file, SOURCE)
    const [core, builder] = await Promise.all(['dwcp', 'program'].map((name) => import(pathToFileURL(entryOf(name)).href)))
    await using older = await core.startNode({ id: 'a', dataDirectory: join(folder, 'a'), plaintext: true })
    await using node = await startNode({ id: 'b', dataDirectory: join(folder, 'b'), plaintext: true, join: [older.address] })
    await older.run(await builder.buildProgram(file), { id: 'room', durable: true })
    await older.program('room', 'early').fetch('/')
    await expect.poll(() => node.fleet.workloads().length, WAIT).toBe(1)
    await using web = await serveProgram(node, 'room', { objects: 'admit' })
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
      await older.program('room').say(text)
      return (await next).value
    }
    expect(await hear('before')).toEqual({ position: 0, event: 'before' })

    await older.upgrade('room', await buildProgram(file))
    expect(await hear('after')).toEqual({ position: 1, event: 'after' })
    expect([await visit('member', { 'x-member': '1' }), await visit('stranger')]).toEqual([200, 403])
    expect(await list()).toMatchObject({ objects: [{ name: 'early' }, { name: 'member' }] })
  },
)
