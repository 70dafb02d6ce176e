// Compares the types of `@dwcp/core/globals` with what the engine has.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ts from 'typescript'
import { afterAll, expect, test } from 'vitest'
import { testProgram } from '../src/entries/testing.ts'

const folder = mkdtempSync(join(tmpdir(), 'dwcp-globals-'))
afterAll(() => rmSync(folder, { recursive: true }))
mkdirSync(join(folder, 'node_modules', '@dwcp'), { recursive: true })
symlinkSync(join(import.meta.dirname, '..'), join(folder, 'node_modules', '@dwcp', 'core'))

function compile(text: string, options: object = {}): ts.Program {
  writeFileSync(join(folder, 'typed.mts'), text)
  const compilerOptions = { strict: true, module: 'nodenext', lib: ['es2023'], types: ['@dwcp/core/globals'], ...options }
  const parsed = ts.parseJsonConfigFileContent({ compilerOptions, files: ['typed.mts'] }, ts.sys, folder, {}, join(folder, 'tsconfig.json'))
  return ts.createProgram(parsed.fileNames, parsed.options)
}

/** How the engine gives an instance of each class whose members may be its own fields. */
const INSTANCES: Readonly<Record<string, string>> = {
  AbortSignal: 'AbortSignal.abort()',
  Crypto: 'crypto',
  CryptoKey: `await crypto.subtle.importKey('raw', new Uint8Array(16), 'AES-GCM', false, ['encrypt'])`,
  CustomEvent: `new CustomEvent('a')`,
  Event: `new Event('a')`,
  File: `new File([], 'a')`,
  Request: `new Request('http://a')`,
  SubtleCrypto: 'crypto.subtle',
  URL: `new URL('http://a')`,
  ...Object.fromEntries(
    'AbortController Blob DOMException Response TextDecoder TextDecoderStream TextEncoder TextEncoderStream'
      .split(' ')
      .map((name) => [name, `new ${name}()`]),
  ),
}

/** The engine has these too. They are insides of the runtime, or in no standard, or inherited and of no use. */
const UNTYPED = /^(InternalError|Re(quest|sponse)\.(pairsOf|isEmpty|take|copyOf)|CustomEvent\.[A-Z_]+|DOMException#stack|\w+#abortReason)$/

const probeOf = (names: readonly string[]): string => `
  const keysOf = (value) => value === null || value === Object.prototype || value === Function.prototype || value === Error.prototype
    ? [] : [...Object.getOwnPropertyNames(value), ...keysOf(Object.getPrototypeOf(value))]
  // The builder adds an optional part if the code has its name, so this has all that Node has too.
  const named = ${JSON.stringify([...names, ...Object.getOwnPropertyNames(globalThis)].join(' '))}
  export default class {
    globals() { return named && Object.getOwnPropertyNames(globalThis) }
    async members() {
      const instances = { ${Object.entries(INSTANCES)
        .map(([name, code]) => `${name}: ${code}`)
        .join()} }
      return ${JSON.stringify(names)}.flatMap((name) => {
        const value = globalThis[name]
        if (value === globalThis || value === undefined) return []
        const instance = /^[A-Z]/.test(name) ? keysOf(instances[name] ?? value.prototype) : []
        return [...keysOf(value).map((key) => name + '.' + key), ...instance.map((key) => name + '#' + key)]
      })
    }
  }`

test('the types name each global and member that the engine has, and no other', async () => {
  const program = compile('export {}', { lib: ['esnext'] })
  const checker = program.getTypeChecker()
  const file = program.getSourceFiles().find(({ fileName }) => /dist\/globals\.d\.c?ts$/.test(fileName)) as ts.SourceFile
  const isOurs = (symbol: ts.Symbol): boolean => symbol.declarations?.some((one) => one.getSourceFile() === file) === true
  const all = checker.getSymbolsInScope(file, ts.SymbolFlags.Value).filter(({ name }) => !name.startsWith('"'))
  const ours = all.filter(isOurs)
  const keysOf = (type: ts.Type): string[] => checker.getPropertiesOfType(type).flatMap((key) => (isOurs(key) ? [key.name] : []))
  const typed = ours
    .filter(({ name }) => name !== 'self' && name !== 'global')
    .flatMap((symbol) => [
      ...keysOf(checker.getTypeOfSymbol(symbol)).map((key) => `${symbol.name}.${key}`),
      ...(symbol.flags & ts.SymbolFlags.Interface ? keysOf(checker.getDeclaredTypeOfSymbol(symbol)) : []).map(
        (key) => `${symbol.name}#${key}`,
      ),
    ])
  writeFileSync(join(folder, 'probe.js'), probeOf(ours.map(({ name }) => name)))
  const { main } = await testProgram<{ globals(): string[]; members(): string[] }>(join(folder, 'probe.js'))
  const globals = await main.globals()
  const members = await main.members()
  const only = (some: readonly string[], others: readonly string[]): string =>
    [...new Set(some)].filter((name) => !others.includes(name) && !/[.#](_|(constructor|prototype|length|name)$)/.test(name)).join(' ')
  const ourNames = ours.map(({ name }) => name)
  const allNames = all.map(({ name }) => name)
  expect([ours.length > 45, typed.length > 250]).toEqual([true, true])
  expect({
    lacking: only([...ourNames, ...typed], [...globals, ...members]),
    untyped: only(
      [...globals, ...members].filter((name) => !UNTYPED.test(name)),
      [...allNames, ...typed],
    ),
  }).toEqual({
    lacking: '',
    untyped: '',
  })
})

test('a class compiles with them, and what it lacks does not', () => {
  const lacking = [
    'process',
    'Buffer',
    'document',
    'window',
    'WebSocket',
    'navigator',
    'setImmediate',
    'URL.createObjectURL',
    'performance.mark',
  ]
  const program = compile(
    `
    import page from './page.html'
    ${lacking.map((name) => `// @ts-expect-error\nvoid ${name}`).join('\n')}
    export default class Room {
      timer: number = setTimeout((text) => console.log(text.length), 1, 'a')
      async fetch(request: Request): Promise<Response> {
        for (const [name] of request.headers) console.log(name, new URL(request.url).searchParams.get(name))
        for await (const chunk of new Blob([await request.bytes()]).stream()) await crypto.subtle.digest('SHA-256', chunk)
        return new Response(structuredClone(page), { headers: { id: crypto.randomUUID() } })
      }
    }`,
    { skipDefaultLibCheck: true },
  )
  expect(ts.getPreEmitDiagnostics(program).map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '))).toEqual([])
})
