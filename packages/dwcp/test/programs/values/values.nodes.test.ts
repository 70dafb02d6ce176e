// Each value arrives and is exported as it was, or is refused or marked. DWCP_SEED draws other values.
import { join } from 'node:path'
import { inspect } from 'node:util'
import { buildProgram } from '@dwcp/program'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { RemoteFeed } from '../../../src/index.ts'
import { testProgram } from '../../../src/testing/test-program.ts'
import { openStage } from '../../client/stage.ts'
import { exportOf } from '../exports.ts'
import { describeValue, drawValue, type Loose, NO_DATA } from './drawn-values.ts'
import { exportedForm, resolved } from './exported-form.ts'
import { type default as Keeper, nested } from './keeper.ts'

const FIRST_SEED = Number(process.env['DWCP_SEED'] ?? 0) % 1_000_000
const SEEDS = Array.from({ length: IS_WHOLE ? 4000 : 100 }, (_, at) => FIRST_SEED + at)
const TIMEOUT_MS = IS_WHOLE ? 900_000 : 120_000
const build = (file: string): Promise<Uint8Array> => buildProgram(join(import.meta.dirname, file))
const shared = await build('keeper.ts')
const kit = await testProgram<Keeper>(shared)

test('arguments and results arrive as structuredClone copies them', { timeout: TIMEOUT_MS }, async () => {
  for (const seed of SEEDS) {
    const value = drawValue(seed)
    const expected = describeValue(structuredClone(value), false)
    expect(await kit.main.describe(false, value), `seed ${seed}`).toBe(expected)
    expect(describeValue(await kit.main.draw(seed), false), `seed ${seed}`).toBe(expected)
    // What JSON cannot carry also keeps which of its objects are the same.
    const typed = [value, value, undefined]
    expect(describeValue(await kit.main.echo(typed), true), `seed ${seed}`).toBe(describeValue(structuredClone(typed), true))
  }
})

test('what is no data is refused in both directions', async () => {
  for (const [index, make] of NO_DATA.entries()) {
    await expect(kit.main.echo([{ a: make() }])).rejects.toThrow(/only data can be sent.*\[0\]\.a/)
    await expect(kit.main.noData(index)).rejects.toThrow(/only data can be sent.*\[0\]\.a/)
  }
})

test('a result of a type that the caller lacks is refused by its name', async () => {
  vi.stubGlobal('Float16Array', undefined)
  Reflect.deleteProperty(globalThis, 'Float16Array')
  onTestFinished(() => void vi.unstubAllGlobals())
  await expect(kit.main.halves()).rejects.toThrow('has no Float16Array')
})

test('a value that is nested too deeply is refused with those words, on each way', async () => {
  expect(await kit.main.echo(nested(200))).toEqual(nested(200))
  const asJson = (depth: number) => () => kit.main.echo(JSON.parse(`${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`))
  const ways = (['result', 'event', 'effect'] as const).map((way) => () => kit.main.nest(2000, way))
  for (const send of [() => kit.main.echo(nested(1500)), asJson(100_000), ...ways])
    await expect(send()).rejects.toThrow('nested too deeply')
})

test('a stand-in for a class can be used as any other object', async () => {
  const session = await kit.connect('echo')
  for (const standIn of [kit.main, session.call] as Loose[]) {
    expect([`${standIn}`, JSON.stringify(standIn), inspect(standIn), standIn.constructor]).toEqual([
      '[object Object]',
      '{}',
      'Proxy({})',
      Object,
    ])
    for (const hook of ['then', 'getter', 'setter', 'onModuleInit', 'onApplicationShutdown', '__esModule'])
      expect(standIn[hook]).toBeUndefined()
  }
  expect(await kit.main.standIns()).toEqual(['[object Object]', '[object Object]'])
})

test.each(['keeper.ts', 'sleeping-keeper.ts'])('events and exports of %s have each value', { timeout: TIMEOUT_MS }, async (file) => {
  const node = await openStage().node('a')
  await node.run(file === 'keeper.ts' ? shared : await build(file), { id: 'keeper', durable: true })
  const keeper = (name: string) => node.program<Keeper>('keeper', name, { timeoutMs: TIMEOUT_MS })
  const odd = ['\ud83d', '\ufffd', 'a\0', 'a', '__proto__', '\ufeffa', '1', '\n"']
  expect(await Promise.all(odd.map((name) => keeper(name).ownName()))).toEqual(odd)
  await keeper('a').standIns()
  for (let at = 0; at < SEEDS.length; at += 100) await Promise.all(SEEDS.slice(at, at + 100).map((seed) => keeper(`s${seed}`).keep(seed)))
  const lines = new Map((await exportOf(node, 'keeper')).map((line) => [line.name, resolved(line)]))
  expect([...lines.keys()]).toEqual(expect.arrayContaining(odd))
  expect(lines.get('a').other).toEqual({ $opaque: 'program' })
  for (const seed of SEEDS) {
    const { value, events } = lines.get(`s${seed}`)
    const copy = structuredClone(drawValue(seed))
    expect(describeValue(value, false), `seed ${seed}`).toBe(describeValue(exportedForm(drawValue(seed, true)), false))
    expect(events.events, `seed ${seed}`).toEqual([exportedForm(copy)])
    const feed: RemoteFeed<unknown> = keeper(`s${seed}`).events
    for await (const event of feed) {
      expect(describeValue(event, false), `seed ${seed}`).toBe(describeValue(copy, false))
      break
    }
  }
})

test('an id that is an object does not pass for options', async () => {
  const node = await openStage().node('a')
  const ids: Loose[] = [
    new (class UserId {
      buffer = Buffer.of(1)
    })(),
    { id: 1 },
    { tenant: 'a', id: 1 },
    { [Symbol('id')]: 1 },
    new Date(0),
    Buffer.of(),
    Object('a'),
    [],
    null,
  ]
  for (const id of ids) {
    expect(() => node.program('keeper', id)).toThrow('the name of an object must be a string')
    expect(() => kit.object(id)).toThrow('the name of an object must be a string')
  }
  expect(() => node.program('keeper', {} as Loose, {})).toThrow(TypeError)
  for (const options of [{}, { tenant: 'a' }, { timeoutMs: 5, retries: 1 }, new AbortController()])
    expect(() => node.program('keeper', options)).not.toThrow()
})
