import { expect, test } from 'vitest'
import { decodeResult, encodeEnv } from '../src/internal-wire.ts'
import { buildText, Host } from './host.ts'

const IMPORT = "import * as api from '@dwcp/program'\n"

test.each([
  ['a namespace that is only passed on', 'globalThis.api = api; export default class { read() { return "none" } }', false],
  ['a member of the namespace', 'export default class { a = api.env.A; read() { return this.a } }', true],
  ['a name that is taken from the namespace', 'const { env: all } = api; export default class { read() { return all.A } }', true],
])('whether a class waits for its env: %s', async (_what, text, waits) => {
  const module = await buildText(IMPORT + text)
  expect(Buffer.from(module).includes(`dwcp.env{"isImported":${waits}}`)).toBe(true)
  const host = new Host(module)
  if (waits) decodeResult(host.ask(encodeEnv({ settings: { A: '1' } })))
  expect(host.call('read')).toBe(waits ? '1' : 'none')
})

test('calls wait for the first env in their order, and a constructor that has thrown is tried again', async () => {
  const text =
    'export default class { all = []; constructor() { if (!api.env.A) throw new Error("no A") } add(one) { return this.all.push(one) } }'
  const module = await buildText(IMPORT + text)
  const host = new Host(module)
  const early = [host.begin('add', 1), host.begin('add', 2)]
  host.ask(encodeEnv({ settings: { A: '1' } }))
  expect([host.call('add', 3), ...early.map((result) => result())]).toEqual([3, 1, 2])

  const lacking = new Host(module)
  const refused = lacking.begin('add', 1)
  lacking.pass(10_000)
  expect(refused).toThrow('has not been given its env')
  expect(refused).toThrow(expect.objectContaining({ details: { isFull: true } }))
  lacking.ask(encodeEnv({ settings: {} }))
  expect(lacking.logged).toEqual([expect.stringContaining('the constructor has thrown: Error: no A')])
  lacking.ask(encodeEnv({ settings: { A: '1' } }))
  expect(lacking.call('add', 1)).toBe(1)
})

test('a secret is hidden in the log however JSON or a URL writes it, and however long it is', async () => {
  const text = `export default class { show() {
    const { KEY, LONG } = api.env
    const query = new URLSearchParams({ k: KEY })
    for (const one of [KEY, JSON.stringify(KEY), encodeURIComponent(KEY), new URL('http://a/?k=' + KEY), query, LONG]) console.log(String(one))
  } }`
  const host = new Host(await buildText(IMPORT + text))
  const secretOf = (value: string) => ({ value, setMs: 1 })
  host.ask(encodeEnv({ settings: {}, secrets: { KEY: secretOf('ZEBRA"quo\\te\tw+ö(d $&'), LONG: secretOf('a/+\n'.repeat(8000)) } }))
  host.call('show')
  const shown = ['[secret KEY]', '"[secret KEY]"', '[secret KEY]', 'http://a/?k=[secret KEY]', 'k=[secret KEY]', '[secret LONG]']
  expect(host.logged).toEqual(shown)
})
