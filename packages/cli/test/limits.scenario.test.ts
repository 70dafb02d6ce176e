import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { formatAddress, startNode } from '@dwcp/core'
import { serveProgram } from '@dwcp/gateway'
import { connect, disconnect } from '@dwcp/gateway/client'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { run } from './command-line.ts'
import { LONG, openHome, WAIT } from './durable-nodes.ts'

interface Files {
  put(lengthBytes: number): number
  relay(object: string): number
  count(): number
  leavers(): number
  describe(): unknown
}

const source = (more: string): string => `import { program } from '@dwcp/program'
export class Guest {
  constructor(room) { this.room = room }
  put(lengthBytes) { return this.room.put(lengthBytes) }
  count() { return this.room.count() }
  closed() { this.room.left++ }
}
export default class {
  files = []
  left = 0
  put(lengthBytes) { for (let at = 0; at < lengthBytes; at += 60000) this.files.push(crypto.getRandomValues(new Uint8Array(60000))) }
  count() { return this.files.length }
  leavers() { return this.left }
  relay(object) { return program('files', object).put(240000) }
  join() { return new Guest(this) }
  fetch() { return Response.json(this.put(240000) ?? null) }
  ${more}
}`

async function nodeIn(home: string, id: string, options = {}): ReturnType<typeof startNode> {
  // On a busy machine, carrying so large an object takes longer than the default allows.
  const wasm = { stopTimeoutMs: 120_000 }
  const node = await startNode({ id, dataDirectory: join(home, id), control: true, wasm, ...options })
  onTestFinished(() => node.close())
  return node
}

test('a full shard says so to a client, HTTP, a socket, another class and the command', LONG, async () => {
  const home = await openHome()
  await writeFile(join(home, 'files.js'), source('static sleeps = true'))
  const module = await buildProgram(join(home, 'files.js'), { maxHeapBytes: 16 << 20 })
  const node = await nodeIn(home, 'a', { wasm: { maxMemoryBytes: 16 << 20 } })
  for (const id of ['files', 'caller']) await node.run(module, { id, durable: true })
  await using web = await serveProgram(node, 'files', { sockets: { method: 'join' } })
  const guest = await connect<Pick<Files, 'put' | 'count'>>(new URL('/sockets/room', web.url).href, { WebSocket })
  const put = (object: string): Promise<unknown> => node.program<Files>('files', object).put(240_000).catch(String)
  const full = expect.stringContaining('the shard of this object is full')
  let count = 0
  while ((await put(`user-${count}`)) === undefined) count++
  let refusal: unknown
  for (let at = 0; refusal === undefined; at++) refusal = await put(`user-${at % count}`)

  expect(refusal).toEqual(full)
  expect(await (await fetch(web.url)).text()).toEqual(full)
  await expect(guest.put(240_000)).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED', message: full })
  await expect(node.program<Files>('caller').relay('room')).rejects.toMatchObject({ message: full })
  expect((await run('call', 'files', 'put', '240000', '--nodes', formatAddress(node.address))).stderr).toEqual(full)
  expect(await guest.count()).toBe(0)
  disconnect(guest)
  await expect.poll(() => node.program<Files>('files', 'room').leavers(), WAIT).toBe(1)
})

test.each(['', 'static sleeps = true'])(
  'a class of 7 MB with 12 MB of data starts, upgrades, reverts and moves: %j',
  LONG,
  async (sleeps) => {
    const home = await openHome()
    const words = randomBytes(1_800_000).toString('hex')
    await writeFile(join(home, 'words.txt'), words)
    for (const version of [1, 2]) {
      const more = `${sleeps}\n  describe() { return [${version}, words.length, this.files.length] }`
      await writeFile(join(home, version === 1 ? 'files.js' : '2.js'), `import words from './words.txt'\n${source(more)}`)
    }
    let a = await nodeIn(home, 'a')
    const order = async (at: string, ...command: string[]): Promise<void> =>
      expect(await run(...command, '--dir', join(home, at))).toMatchObject({ status: 0, stderr: expect.not.stringContaining('ERR_') })
    const restartAndExpect = async (version: number): Promise<void> => {
      await a.close()
      a = await nodeIn(home, 'a')
      expect(await a.program<Files>('files').describe()).toEqual([version, words.length, 200])
    }
    await order('a', 'start', join(home, 'files.js'), '--durable')
    await a.program<Files>('files').put(12_000_000)
    const b = await nodeIn(home, 'b', { join: [formatAddress(a.address)] })
    await expect.poll(() => b.fleet.workloads().length, WAIT).toBe(1)
    await order('b', 'upgrade', 'files', join(home, '2.js'))
    await b.close()
    await restartAndExpect(2)
    await order('a', 'discard-upgrade', 'files', '--yes')
    await restartAndExpect(1)
    const c = await nodeIn(home, 'c')
    await a.migrate('files', c.address)
    await c.close()
    expect(await (await nodeIn(home, 'c')).program<Files>('files').describe()).toEqual([1, words.length, 200])
  },
)
