import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { buildProgram, Feed, isProgramSource } from '../src/index.ts'
import { buildText, Host } from './host.ts'

const CLASS = 'export default class {}'
const sourceOf = (module: Uint8Array): string | undefined => /"source":"(\w{64})"/.exec(Buffer.from(module.subarray(-300)).toString())?.[1]

test('the same files give the same bytes wherever they lie, and an imported file counts as source', async () => {
  const main = `import page from './page.html'\nexport default class { page() { return [page, \`a;\n    return b\`, ['Readable', 'Stream'].join('') in globalThis] } }`
  const [one, same, other] = await Promise.all([
    buildText(main, { 'page.html': 'a' }),
    buildText(main, { 'page.html': 'a' }),
    buildText(main, { 'page.html': 'b' }),
  ])
  expect(Buffer.compare(one, same)).toBe(0)
  expect(sourceOf(other)).not.toBe(sourceOf(one))
  expect(new Host(one).call('page')).toEqual(['a', 'a;\n    return b', false])
})

test('an error in a block with `using` is not thrown again in the next round of a loop', async () => {
  const round = `try { using _held = null; if (at === 0) throw 'failed'; seen.push(at) } catch (error) { seen.push(error) }`
  const module = await buildText(`export default class { run() { const seen = []; for (const at of [0, 1]) ${round}; return seen } }`)
  expect(new Host(module).call('run')).toEqual(['failed', 1])
})

test.each([
  [
    'a module of Node',
    `\nimport { readFileSync } from 'node:fs'\nreadFileSync('a')\n${CLASS}`,
    /^main\.ts:2:\d+: a program has no "node:fs".*fields/,
  ],
  ['a native module', `import './addon.node'\n${CLASS}`, /^main\.ts:1:\d+: "\.\/addon\.node" loads a native module.*effects/],
  ['a missing package', `import 'left-pad'\n${CLASS}`, /^main\.ts:1:\d+: the package "left-pad" is not installed/],
  ['a missing file', `import './other'\n${CLASS}`, /^main\.ts:1:\d+: there is no file/],
  [
    'the SDK itself',
    `import { startNode } from '@dwcp/core'\nstartNode()\n${CLASS}`,
    /^main\.ts:1:\d+: "@dwcp\/core" runs beside a program/,
  ],
  ['a syntax error', 'export default class {\n  a( {\n}', /^main\.ts:3:\d+: Expected/],
  ['await at the top level', `await 1\n${CLASS}`, /^main\.ts:1:1: the top level cannot `await`/],
  ['no class', 'export default {}', /^main\.ts: .*export default class/],
  ['an error at the top level', `\n\nthrow new TypeError('no')\n${CLASS}`, /^main\.ts:3:\d+: TypeError: no/],
  ['a loop at the top level', `for (;;);\n${CLASS}`, /endless loop/],
  ['a timer at the top level', `setTimeout(() => {})\n${CLASS}`, /^main\.ts:1:\d+: a timer cannot be used at the top level/],
  [
    'a secret at the top level',
    `export const key = crypto.randomUUID()\n${CLASS}`,
    /^main\.ts:1:\d+: crypto cannot be used at the top level/,
  ],
  ['the time at the top level', `export const start = Date.now()\n${CLASS}`, /^main\.ts:1:\d+: the clock cannot be used at the top level/],
  [
    'a global of Node',
    `export default class {\n  a() { return process.env.KEY }\n}`,
    /^main\.ts:2:16: a program has no `process`.*effects/,
  ],
  [
    'a part of Intl',
    `export default class {\n  a() { return new Intl.ListFormat() }\n}`,
    /^main\.ts:2:\d+: a program has no `Intl.ListFormat`/,
  ],
])('refuses %s', async (_what, text, message) => {
  await expect(buildText(text).then(() => 'built')).rejects.toMatchObject({
    code: 'ERR_PROGRAM_BUILD',
    message: expect.stringMatching(message),
  })
})

test('a source may be in UTF-16, and may ask whether a global exists', async () => {
  const text = `\ufeffexport default class {\r\n a(Buffer = 'ä') { return typeof process === 'undefined' ? Buffer : process.pid }\r\n}`
  expect(new Host(await buildText(Buffer.from(text, 'utf16le'))).call('a')).toBe('ä')
})

test('a constructor that throws traps with its line', async () => {
  const module = await buildText(`export default class {\n constructor() { throw new Error('no') } }`)
  expect(() => new Host(module)).toThrow(/^trap: no\n.*main\.ts:2:/)
})

test('checks its arguments', async () => {
  await expect(buildProgram('none.ts')).rejects.toThrow('there is no file')
  await expect(buildProgram(new URL('../README.md', import.meta.url))).rejects.toThrow('must end in .ts or .js')
  await expect(buildProgram(1 as never)).rejects.toThrow(TypeError)
  await expect(buildProgram('a.ts', { maxHeapBytes: 1 })).rejects.toThrow(RangeError)
  await expect(buildProgram('a.ts', { signal: AbortSignal.abort('enough') })).rejects.toBe('enough')
  expect(['a.ts', 'a.MJS', 'a.wasm', 'kv'].map(isProgramSource)).toEqual([true, true, false, false])
  expect(() => new Feed({ keep: 0 })).toThrow(RangeError)
})

test('a class with a feed runs in Node too, as in a unit test', () => {
  const feed = new Feed<string>({ keep: 1 })
  for (const event of ['a', 'b']) feed.push(event)
  expect([feed.next, feed[Symbol.toStringTag]]).toEqual([2, 'Feed'])
})

test('the package has the licenses of what its engine is compiled from', () => {
  const licenses = readFileSync(new URL('../dist/guest/LICENSES.txt', import.meta.url), 'utf8')
  for (const owner of ['Fabrice Bellard', 'Daniel Lemire', 'The Mbed TLS Contributors', 'Rich Felker', 'Unicode, Inc.', 'Exodus'])
    expect(licenses).toContain(owner)
  expect(licenses).toMatch(/Apache License\s+Version 2\.0/)
})

test.each(['server.edge', 'server'])('react-dom/server is the renderer for edge servers if there is one: %s', async (name) => {
  const files = {
    'node_modules/react-dom/server.js': 'export default "server"',
    [`node_modules/react-dom/${name}.js`]: `export default "${name}"`,
  }
  const module = await buildText(`import name from 'react-dom/server'\nexport default class { name() { return name } }`, files)
  expect(new Host(module).call('name')).toBe(name)
})

test('a library that asks for another calendar while it loads is refused with that reason', async () => {
  const files = { 'node_modules/days.js': `new Date(0).toLocaleDateString('en-US-u-ca-indian')` }
  await expect(buildText(`import 'days'\n${CLASS}`, files)).rejects.toThrow(/only the Gregorian one.*node_modules\/days\.js/s)
})
