// DWCP_THIRD_RELEASE names a build of 3.0.0. Today's node runs and upgrades the classes that it has built and stored.
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { openStage } from '../client/stage.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const BUILDER = join(RELEASED, 'packages/program/dist/index.js')
const SOURCE = `import * as api from '@dwcp/program'
  export default class Room {
    #count = 0; said = new api.Feed(); things = new Map()
    use() {
      this.said.push(++this.#count)
      this.things.set(this.#count, [new Error('no', { cause: 1 }), new URL('http://a/?b=1'), new Headers({ a: 'b' })])
      setTimeout(() => {}, 1e9)
      const [error, url, headers] = this.things.get(1)
      return [this.#count, this.said.next, error.message, url.href, headers.get('a')]
    }
    json() { return JSON.stringify(this.things.get(1)[0]) }
    later() { api.schedule(this, 'use', { afterMs: 1e9 }) }
  }`

interface Room {
  use(): unknown
  json(): string
  later(): void
}

test.skipIf(RELEASED === '' || !existsSync(BUILDER))('a released class upgrades to a new one and back', { timeout: 180_000 }, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-class-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const file = join(folder, 'room.ts')
  await writeFile(file, SOURCE)
  const former = await (await import(pathToFileURL(BUILDER).href)).buildProgram(file)
  const today = await buildProgram(file)
  const stage = openStage()
  const older = await stage.node('a', {}, await import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href))
  const used = (count: number): unknown => [count, count, 'no', 'http://a/?b=1', 'b']
  for (const id of ['early', 'late']) {
    await older.run(former, { id, durable: true })
    await older.program<Room>(id, 'named').use()
  }
  await older.close()

  const node = await stage.node('a')
  await node.upgrade('early', today)
  expect(await node.program<Room>('early', 'named').use()).toEqual(used(2))
  const room = node.program<Room>('late', 'named')
  expect(await room.use()).toEqual(used(2))
  const report = { objects: 2, kept: ['said', 'things', '#count'], endedTimers: [{ method: '', count: 2 }] }
  expect((await node.upgrade('late', today)).upgrade).toMatchObject(report)
  expect([await room.use(), await room.json()]).toEqual([used(3), '{}'])
  expect((await node.upgrade('late', former)).upgrade).toBeUndefined()
  expect(await room.use()).toEqual(used(4))
  await node.program<Room>('early').later()
  await expect(node.upgrade('early', former)).rejects.toThrow('built by a newer DWCP')

  await writeFile(file, SOURCE.replace('#count = 0', 'static sleeps = true; #count = 0'))
  const sleeping = await buildProgram(file)
  await node.upgrade('late', sleeping)
  expect(await room.use()).toEqual(used(5))

  await writeFile(file, SOURCE.replace('#count = 0', `static migrations = { 1(fields) { fields['#count'] += 10 } }; #count = 0`))
  const numbered = await buildProgram(file)
  await node.run(former, { id: 'numbered', durable: true })
  await node.program<Room>('numbered').use()
  await node.upgrade('numbered', numbered)
  expect(await node.program<Room>('numbered').use()).toMatchObject({ 0: 12 })
})
