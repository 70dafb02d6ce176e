import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { lastObject, run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

const source = (more: string): string => `import { Feed, program, schedule } from '@dwcp/program'
export default class Room {
  said = new Feed<unknown>()
  calls = 0
  say(...words: unknown[]) { console.log('heard', ...words); this.said.push(words); return new Map([['words', words]]) }
  fail() { throw new TypeError('no way') }
  load(url: string) { return fetch(url) }
  count() { return this.calls }
  async slow() { this.calls++; while (this.said.next === 0) await new Promise((done) => setTimeout(done, 10)); return this.calls }
  order() { void program<Room>('other').slow().then((calls) => { this.calls += calls }) }
  ticks = 0
  plan() { schedule(this, 'tick', { afterMs: 100, everyMs: 100 }) }
  tick() { this.ticks++ }
  ticked() { return this.ticks }
  ${more}
}`

test('a class is built, run in shards, called, upgraded and ended, and its call counts once through kill -9', LONG, async () => {
  const home = await openHome()
  const file = join(home, 'room.ts')
  const built = join(home, 'other.wasm')
  await writeFile(file, source(''))
  expect(lastObject(await run('build', file, '-o', built, '--json'))).toEqual({ file: built, bytes: (await readFile(built)).length })
  const b = await startIn(home, 'run', built, '--node-id', 'b')
  const listen = `127.0.0.1:${await reservePort()}`
  const command = ['run', file, '--durable', '--shards', '2', '--join', b.address, '--listen', listen, '--allow-fetch', 'a.test']
  const first = await startIn(home, ...command)
  await Promise.all([first.prints('room~1 runs here'), b.prints('other runs here')])
  const call = (...words: readonly string[]) => run('call', '--nodes', `${listen},${b.address}`, ...words)
  expect((await call('room', 'say', 'ann', '-5', '"5"', '{"a":null}', '--object', 'lobby')).stdout).toBe(
    '{"words":["ann",-5,"5",{"a":null}]}\n',
  )
  await first.prints('heard ann -5')
  expect(await call('room', 'fail')).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/THREW: TypeError: no way\n +at .*room\.ts:6:/),
  })
  expect((await call('room', 'load', `http://${listen}/`)).stderr).toContain(`--allow-fetch ${listen}`)
  expect((await first.dwcp('ps')).stdout).toMatch(/room~1 +running .* one of 2 shards/)

  await call('room', 'plan')
  await call('room', 'order')
  await expect.poll(async () => (await call('other', 'count')).stdout, WAIT).toBe('1\n')
  await first.stop('SIGKILL')
  const a = await startIn(home, ...command)
  await call('other', 'say')
  await expect.poll(async () => (await call('room', 'count')).stdout, WAIT).toBe('1\n')
  expect((await call('other', 'count')).stdout).toBe('1\n')
  const ticks = async () => Number((await call('room', 'ticked')).stdout)
  await expect.poll(ticks, WAIT).toBeGreaterThan(await ticks())

  await writeFile(file, source('version() { return 2 }'))
  expect(await a.dwcp('upgrade', 'room', file)).toMatchObject({ status: 0 })
  expect(lastObject(await call('room~1', 'version', '--json'))).toEqual({ workload: 'room~1', result: 2 })
  const following = call('room', 'said', '--object', 'lobby', '--follow')
  // `run` has put a spy on the output.
  await expect.poll(() => process.stdout.write, WAIT).toHaveBeenCalled()
  process.emit('SIGINT', 'SIGINT')
  expect(await following).toEqual({ status: 0, stdout: '["ann",-5,"5",{"a":null}]\n', stderr: '' })
  await a.dwcp('end', 'room')
  expect((await a.dwcp('ps')).stdout).not.toMatch(/room.* running/)
})
