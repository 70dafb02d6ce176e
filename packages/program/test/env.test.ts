import { expect, test } from 'vitest'
import { decodeResult, encodeEnv } from '../src/wire.ts'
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
