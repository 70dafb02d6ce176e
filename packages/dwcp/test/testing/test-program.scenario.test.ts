import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type TestProgram, type TestProgramOptions, testProgram } from '../../src/entries/testing.ts'
import type Shop from './shop.ts'

const FILE = new URL('shop.ts', import.meta.url)
const folder = mkdtempSync(join(tmpdir(), 'dwcp-testing-'))
let module: Uint8Array
beforeAll(async () => void (module = await buildProgram(FILE, { maxSteps: 300_000 })))
afterAll(() => rmSync(folder, { recursive: true }))

const open = (options?: TestProgramOptions): Promise<TestProgram<Shop>> => testProgram<Shop>(module, options)
const never = (): Promise<never> => new Promise(() => {})

function changed(from: string | RegExp, to: string): string {
  writeFileSync(join(folder, 'shop.ts'), readFileSync(FILE, 'utf8').replace(from, to))
  return join(folder, 'shop.ts')
}

test('a test calls objects, and reads their feeds, their names and the log', async () => {
  const shop = await open({ now: 5000, env: { CURRENCY: 'EUR' }, objects: 'admit' })
  expect([await shop.main.add('tea'), await shop.object('ann').add('jam')]).toEqual([1, 1])
  expect([await shop.events('sold'), await shop.events('sold', { object: 'ann' })]).toEqual([['tea'], ['jam']])
  expect(shop.logs.at(-1)).toEqual({ timeMs: 5000, level: 'warn', object: 'ann', text: 'added jam' })
  await shop.setEnv({ CURRENCY: 'USD' })
  expect((await shop.main.state()).currencies).toEqual(['EUR', 'USD'])
  const visit = await shop.fetch('/objects/b%20b/x', { method: 'PUT', body: 'hi', headers: { 'x-member': '' } })
  expect([await visit.text(), (await shop.fetch('/objects/no')).status, (await shop.fetch('/')).status]).toEqual(['0 hi', 403, 403])
  expect(await (await shop.fetch('/', { headers: { 'x-member': '' } })).text()).toBe('1 ')
  await shop.object('ann').close()
  expect([await shop.events('sold', { object: 'ann' }), await shop.objects()]).toEqual([[], ['b b']])
})

test('the clock stands still until it is turned, and each timer sees its own time', async () => {
  const shop = await open({ now: new Date(0) })
  await shop.main.tickEvery(1000)
  const waited = shop.main.wait(1500)
  await shop.advance(2999)
  expect([await waited, (await shop.main.state()).ticks, shop.nowMs]).toEqual(['waited', [1000, 2000], 2999])
  await shop.advance(1)
  await shop.crash({ downMs: 10_500 })
  expect((await shop.main.state()).ticks).toEqual([1000, 2000, 3000, 13_500])
})

test('effects reach their stand-ins, and one without a stand-in fails and says so', async () => {
  const shop = await open({
    effects: {
      charge: (cents: number) => (cents === 2 ? never() : cents > 0 ? `paid ${cents}` : Promise.reject(new RangeError('too little'))),
    },
    fetch: async (request) => new Response(`${request.url} ${await request.text()} ${request.headers.has('idempotency-key')}`),
    programs: {
      bank: {
        book(cents: number) {
          return new Date(cents + this.object.length)
        },
      },
    },
  })
  await shop.main.payLater()
  expect((await shop.main.state()).items).toEqual(['paid 1'])
  expect([await shop.main.look('https://a.example/'), await shop.main.book(4)]).toEqual(['https://a.example/ asked true', new Date(7)])
  await expect(shop.main.pay(0)).rejects.toMatchObject({ name: 'RangeError', message: 'too little' })
  const late = shop.main.pay(2).catch(({ name }) => name)
  await shop.advance(60_000)
  expect(await late).toBe('TimeoutError')
  const { main } = await open()
  for (const call of [main.pay(1), main.look('https://a.example/'), main.book(1)].map((one) => one.catch(String)))
    expect(await call).toContain('the test has no stand-in')
})

test('a crash keeps the state and the waiting calls, repeats open effects under their keys, and logs nothing twice', async () => {
  const tries: { key: string; signal: AbortSignal }[] = []
  let bookings = 0
  const shop = await open({
    effects: {
      charge() {
        return tries.push({ key: this.idempotencyKey, signal: this.signal }) === 1 ? never() : 'paid'
      },
    },
    programs: { bank: { book: () => (bookings++, never()) } },
  })
  await shop.main.add('tea')
  const { token } = await shop.main.state()
  const paid = shop.main.pay(5)
  void shop.main.book(1)
  await shop.crash()
  await shop.crash()
  expect([await paid, await shop.main.state()]).toMatchObject(['paid', { token, items: ['tea', 'paid'] }])
  expect(tries.map(({ key, signal }) => [key, signal.aborted])).toEqual([true, false].map((isAborted) => [tries[0]?.key, isAborted]))
  expect([bookings, shop.logs.length]).toEqual([1, 1])
})

test('an endless loop fails its call and is undone, and an endless chain of effects lets the test go on', async () => {
  const shop = await open({ effects: { charge: () => 'paid' } })
  await shop.main.add('tea')
  await expect(shop.main.spin()).rejects.toMatchObject({ code: 'ERR_WORKLOAD_TRAPPED', message: expect.stringContaining('shop.ts') })
  const late = shop.main.spin(10).catch(({ code }) => code)
  await shop.advance(10)
  expect([await late, (await shop.main.state()).items]).toEqual(['ERR_PROGRAM_STOPPED', ['tea']])
  const chain = shop.main.payForEver()
  await shop.advance(1)
  await Promise.all([shop.main.add('enough'), chain])
})

test('an upgrade carries state, env and schedules, and one that fails leaves the former class', async () => {
  const shop = await open({ now: 0, env: { CURRENCY: 'EUR' }, effects: { charge: () => 'paid' } })
  await shop.main.add('tea')
  await shop.main.tickEvery(60_000)
  const reader = shop.main.sold.entries({ from: 1 })[Symbol.asyncIterator]().next()
  await expect(shop.upgrade(changed('add(', 'add(('))).rejects.toMatchObject({ code: 'ERR_PROGRAM_BUILD' })
  await expect(shop.upgrade(changed('  add(', '  upgraded() { throw new Error("no way") }\n  add('))).rejects.toThrow('no way')
  const next = changed('this.items.push(item)', '-this.items.push(item)')
  const waited = shop.main.wait(15_000)
  await expect(shop.upgrade(next)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_BUSY' })
  const report = await shop.upgrade(next)
  expect([await waited, report.objects, report.keptSchedules]).toEqual(['waited', 1, [{ method: '_tick', count: 1 }]])
  await shop.crash()
  expect([await shop.main.add('jam'), await shop.main.pay(1), (await reader).value]).toEqual([-2, 'paid', { position: 1, event: 'jam' }])
  await shop.advance(60_000 - shop.nowMs)
  expect(await shop.main.state()).toMatchObject({ ticks: [60_000], currencies: ['EUR', 'EUR'] })
})

test('what cannot work is refused with its cause', async () => {
  const shop = await open()
  const refusals: readonly (readonly [() => Promise<unknown>, string])[] = [
    [() => testProgram('none.ts'), 'there is no file'],
    [() => testProgram(new Uint8Array(9)), 'not built from a class'],
    [() => open({ env: { PORT: 1 as never } }), 'env.PORT'],
    [() => open({ now: new Date('never') }), 'now'],
    [() => open({ effects: { charge: 1 as never } }), 'effects.charge'],
    [() => shop.advance(-1), 'ms'],
    [() => shop.events('items' as never), 'no feed'],
    [() => shop.main.add('x'.repeat(1 << 20)), 'are allowed'],
    [() => testProgram(changed(/[^]*/, 'export default class { constructor() { throw new Error("no shop") } }')), 'no shop'],
  ]
  for (const [attempt, cause] of refusals) await expect(attempt()).rejects.toThrow(cause)
})
