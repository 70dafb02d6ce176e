import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Decimal } from 'decimal.js'
import { expect, onTestFinished, test } from 'vitest'
import { partsFor } from '../src/builder/parts.ts'
import { buildProgram } from '../src/index.ts'
import { readValue, writeValue } from '../src/messages/values.ts'
import { buildText, Host } from './host.ts'
import { show } from './web/draw.ts'
import { ALWAYS, IF_NAMED, LACKING, LANGUAGE } from './web/globals.ts'

const KEY = (algorithm: string, usage: string): string =>
  `await crypto.subtle.importKey('raw', new Uint8Array(32).fill(1), ${algorithm}, false, ['${usage}'])`
/** What the random calls do not reach. Each gives what it gives in Node. */
const AS_IN_NODE = [
  `[URL, URLSearchParams, Headers, Request, Response, FormData, TextDecoder].map(({ name, prototype }) => name + prototype[Symbol.toStringTag])`,
  `new (class extends URL { get a() { return this.searchParams.get('a') } })('http://b/?a=1').a`,
  `Promise.resolve().then(() => new URL('no')).catch(({ name, code, input }) => [name, code, input])`,
  `new Response('a=1&b=%C3%A4', { headers: { 'content-type': 'application/x-www-form-urlencoded' } }).formData().then((form) => [...form])`,
  `structuredClone(new Blob(['a'])).text()`,
  `structuredClone(Array.from({ length: 500 }).reduce((next) => ({ next }), 0)) !== 0`,
  `[new TextDecoder('latin1').encoding, new TextDecoder('latin1').decode(Uint8Array.of(0xe4, 0x41))]`,
  `new Response(ReadableStream.from(['a\\ud83d', '', '\\ude00']).pipeThrough(new TextEncoderStream())).text()`,
  `new Blob([Uint8Array.of(255)]).stream().pipeThrough(new TextDecoderStream('utf-8', { fatal: true })).getReader().read().catch(({ name }) => name)`,
  `new Response('abc').body.getReader({ mode: 'byob' }).read(new Uint8Array(2)).then(({ value }) => [...value])`,
  `[new CountQueuingStrategy({ highWaterMark: 2 }).size(), new ByteLengthQueuingStrategy({ highWaterMark: 2 }).highWaterMark]`,
  `new Promise((write) => ReadableStream.from([1]).pipeThrough(new TransformStream()).pipeTo(new WritableStream({ write })))`,
  `((stop, signal = AbortSignal.any([stop.signal])) => [signal.aborted, stop.abort(), signal.aborted, signal.reason.name])(new AbortController())`,
  `new Request('http://a', { signal: AbortSignal.abort(5) }).clone().signal.reason`,
  `((target, seen = []) => { target.addEventListener('a', (event) => seen.push(event.detail, event.preventDefault()), { once: true })
    return [seen, [1, 2].map((detail) => target.dispatchEvent(new CustomEvent('a', { detail, cancelable: true })))] })(new EventTarget())`,
  `[new Event('a').type, new DOMException('a', 'AbortError').code, new DOMException('a') instanceof Error]`,
  `new Promise(queueMicrotask)`,
  `[crypto.randomUUID().length, crypto.getRandomValues(new Uint16Array(2)).length, typeof performance.now(), global === globalThis]`,
  ...['SHA-1', 'SHA-256', 'SHA-384', 'SHA-512'].map((name) => `crypto.subtle.digest('${name}', Uint8Array.of(1))`),
  `crypto.subtle.sign('HMAC', ${KEY("{ name: 'HMAC', hash: 'SHA-256' }", 'sign')}, Uint8Array.of(1))`,
  `crypto.subtle.encrypt({ name: 'AES-GCM', iv: new Uint8Array(12), additionalData: Uint8Array.of(2) }, ${KEY("'AES-GCM'", 'encrypt')}, Uint8Array.of(1))`,
  `crypto.subtle.encrypt({ name: 'AES-CBC', iv: new Uint8Array(16) }, ${KEY("'AES-CBC'", 'encrypt')}, Uint8Array.of(1))`,
  `crypto.subtle.deriveBits({ name: 'PBKDF2', hash: 'SHA-256', salt: Uint8Array.of(1), iterations: 3 }, ${KEY("'PBKDF2'", 'deriveBits')}, 128)`,
  `crypto.subtle.deriveBits({ name: 'HKDF', hash: 'SHA-256', salt: Uint8Array.of(1), info: Uint8Array.of(2) }, ${KEY("'HKDF'", 'deriveBits')}, 128)`,
  `Promise.resolve().then(() => new Date(0).toLocaleString('en', { timeZone: 'Mars/Olympus' })).catch(({ name }) => name)`,
]
/** What must hold whichever locale the host has. */
const RESULTS: Record<string, unknown> = {
  '(1234.5678).toLocaleString()': '1,234.568',
  "(12.5).toLocaleString('en-US', { style: 'currency', currency: 'USD' })": '$12.50',
  "(1.5).toLocaleString('ko')": '1.5',
  'new Date(0).toLocaleDateString()': '1/1/1970',
  "new Date(0).toLocaleTimeString('en-GB', { timeZone: 'Asia/Tokyo' })": '09:00:00',
  "new Date(0).toLocaleString('sv-SE', { timeZone: 'Europe/Berlin' })": '1970-01-01 01:00:00',
  "'b B a10 ä a9 я б'.split(' ').sort((one, other) => one.localeCompare(other)).join(' ')": 'ä a10 a9 b B б я',
  "'a10'.localeCompare('a9', 'en', { numeric: true })": 1,
  "'a'.localeCompare('b', 'pt-PT')": -1,
  'new Intl.DateTimeFormat().resolvedOptions().timeZone': 'UTC',
  "new TextDecoder('latin1').decode(Uint8Array.of(0x80))": '€',
  "Response.redirect('/login').headers.get('location')": '/login',
  "new Request('http://a', { method: 'POST', body: ReadableStream.from([Uint8Array.of(97)]) }).text()": 'a',
}
const REFUSALS: Record<string, RegExp> = {
  "new Date(0).toLocaleDateString('pl')": /cannot write dates in the locale pl; it has en-US/,
  "new Date(0).toLocaleString('de', { timeZone: 'Asia/Tokyo', timeZoneName: 'long' })": /cannot tell the name of the zone/,
  "(1e6).toLocaleString('en', { notation: 'compact' })": /cannot use the option notation: compact/,
  "'ä'.localeCompare('z', 'sv')": /cannot tell the order of "ä" and "z" in sv/,
  "new Intl['Plural' + 'Rules']()": /cannot use Intl.PluralRules/,
  'new Intl.DateTimeFormat().formatRange(0, 1)': /cannot use Intl.DateTimeFormat.formatRange/,
  "new TextDecoder('shift_jis')": /cannot decode shift_jis/,
  'structuredClone(new Headers())': /Headers.* could not be cloned/,
  "RegExp['$' + 1]": /has no RegExp.\$1/,
}

const GLOBALS = 'Object.getOwnPropertyNames(globalThis)'
const CODES = [...AS_IN_NODE, ...Object.keys(RESULTS), ...Object.keys(REFUSALS), GLOBALS]
const host = new Host(
  await buildText(`export default class { ${CODES.map((code, index) => `async m${index}() { return ${code} }`).join('\n')}
  log() { console.log('%d%% %i %j%c', '5', 1.5, 'a', 'color: red'); console.count(); console.count(); console.time('t'); console.timeEnd('t') } }`),
)
const run = (code: string): unknown => host.call(`m${CODES.indexOf(code)}`)

test('a program has these globals and no others', async () => {
  const plain = new Host(await buildText(`export default class { names() { return ${GLOBALS} } }`))
  expect((plain.call('names') as string[]).toSorted()).toEqual([...LANGUAGE, ...ALWAYS].toSorted())
  expect((run(GLOBALS) as string[]).toSorted()).toEqual([...LANGUAGE, ...ALWAYS, ...IF_NAMED].toSorted())
  expect(IF_NAMED.filter((name) => partsFor(`new ${name}(a)`).length === 0)).toEqual([])
})

test('each global of Node is on one of the lists', () => {
  const names = String(execFileSync(process.execPath, ['--input-type=module'], { input: `console.log(${GLOBALS}.join())` })).trim()
  expect(names.split(',').filter((name) => ![...LANGUAGE, ...ALWAYS, ...IF_NAMED, ...LACKING].includes(name))).toEqual([])
})

test('the reference names each Web API that a program has or lacks', async () => {
  const page = await readFile(new URL('../../../docs/classes/use-libraries.md', import.meta.url), 'utf8')
  const isCovered = (name: string): boolean => page.includes(`\`${name}\``) || /^(\w+Stream\w+|Performance\w+)$/.test(name)
  expect([...ALWAYS, ...IF_NAMED, ...LACKING].filter((name) => !isCovered(name))).toEqual([])
})

test.each(AS_IN_NODE)('%s is as in Node', async (code) => {
  // oxlint-disable-next-line no-eval -- The same text runs in the program.
  expect(show(run(code))).toBe(show(readValue(writeValue(await (0, eval)(`(async () => ${code})()`)))))
})

test.each(Object.entries(RESULTS))('%s gives %s', (code, result) => {
  expect(run(code)).toBe(result)
})

test.each(Object.entries(REFUSALS))('%s is refused', (code, message) => {
  expect(() => run(code)).toThrow(message)
})

test('the console fills formats, counts and times', () => {
  host.call('log')
  expect(host.logged).toEqual(['5% 1 "a"', 'default: 1', 'default: 2', 't: 0ms'])
})

test('the build warns of each global that a library lacks, and the call throws', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp library '))
  onTestFinished(() => rm(folder, { recursive: true }))
  await mkdir(join(folder, 'node_modules', 'old'), { recursive: true })
  const files = {
    'node_modules/old/index.js': `export * from './unused.js'\nexport const uses = {\n${LACKING.map((name) => `${name}: () => ${name},\n`).join('')}}`,
    'node_modules/old/unused.js': 'export const unused = () => __dirname',
    'node_modules/careful.js': 'export const has = () => typeof Buffer !== "undefined" && Buffer',
    'main.ts': `import { uses } from 'old'\nimport { has } from 'careful'\nexport default class { use(name) { return has() || uses[name]() }\n own() { new MessageChannel() } }`,
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text)
  const warnings: string[] = []
  const built = new Host(await buildProgram(join(folder, 'main.ts'), { onWarning: (text) => void warnings.push(text) }))
  expect(warnings).toEqual([
    ...LACKING.map((name, index) =>
      expect.stringMatching(`^node_modules/old/index.js:${index + 3}:\\d+: the library old uses \`${name}\``),
    ),
    expect.stringMatching(/^main\.ts:4:\d+: a program has no `MessageChannel`: use a `Feed`/),
  ])
  for (const name of LACKING) expect(() => built.call('use', name)).toThrow(`${name} is not defined`)
})

test('an instance whose fields cannot stand for it is sent as its toJSON gives it', () => {
  class Hidden {
    readonly #value: unknown
    constructor(value: unknown) {
      this.#value = value
    }
    toJSON(): unknown {
      return this.#value
    }
  }
  const open = Object.assign(new Hidden('not this'), { a: 1 })
  const sent = [
    new Decimal('0.1').plus('0.2'),
    new Hidden({ at: new Date(5) }),
    new Hidden(0),
    new Hidden(null),
    open,
    new URL('http://a/'),
  ]
  expect(readValue(writeValue(sent))).toEqual(['0.3', { at: new Date(5) }, 0, null, { a: 1 }, new URL('http://a/')])
})

test('a key __proto__ is sent as a key, also beside a Date and in a cycle', () => {
  const sent = Object.assign(JSON.parse('{"a":1,"__proto__":{"b":2}}'), { at: new Date(5) })
  sent.self = sent
  expect(show(readValue(writeValue(sent)))).toBe('Object{a:1,__proto__:Object{b:2},at:Date(5),self:#0}')
})
