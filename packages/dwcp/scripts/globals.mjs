// Writes dist/globals.d.ts, the types of the globals that a class has. They are TypeScript's own for workers, without what a class lacks.
// test/globals.scenario.test.ts compares them with the engine.
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'

const words = (text) => text.split(/\s+/)

/** The globals whose declarations are taken. The types that those name follow by themselves, without their values. */
const VALUES = words(`AbortController AbortSignal Blob ByteLengthQueuingStrategy CountQueuingStrategy Crypto CryptoKey CustomEvent
  DOMException Event EventTarget File FormData Headers ReadableByteStreamController ReadableStream ReadableStreamBYOBReader
  ReadableStreamBYOBRequest ReadableStreamDefaultController ReadableStreamDefaultReader Request Response SubtleCrypto TextDecoder
  TextDecoderStream TextEncoder TextEncoderStream TransformStream TransformStreamDefaultController URL URLSearchParams WritableStream
  WritableStreamDefaultController WritableStreamDefaultWriter atob btoa console crypto fetch queueMicrotask structuredClone`)

/** The members that a class lacks, static or not. */
const LACKING = {
  Console: ['timeStamp'],
  CustomEvent: ['initCustomEvent'],
  URL: words('createObjectURL revokeObjectURL'),
}

/** These take the place of TypeScript's declarations, or have none there. */
const OWN = `
type Transferable = ArrayBuffer;
interface Request { readonly duplex: 'half'; readonly isHistoryNavigation: boolean; readonly isReloadNavigation: boolean }
interface RequestInit { duplex?: 'half' }
declare var self: typeof globalThis;
declare var global: typeof globalThis;
/** Its clock stands still while the class runs. */
declare var performance: { readonly timeOrigin: number; now(): number };
declare function setTimeout<Args extends unknown[]>(run: (...args: Args) => void, delayMs?: number, ...args: Args): number;
declare function setInterval<Args extends unknown[]>(run: (...args: Args) => void, delayMs?: number, ...args: Args): number;
declare function clearTimeout(id: number | undefined): void;
declare function clearInterval(id: number | undefined): void;
${['html', 'css', 'svg', 'md', 'txt'].map((ending) => `declare module '*.${ending}' { const text: string; export default text; }`).join('\n')}
`

/** TypeScript lacks this static member of `ReadableStream`. */
const FROM = '    from<R>(values: Iterable<R | PromiseLike<R>> | AsyncIterable<R>): ReadableStream<R>;\n'

const COMMENT = /\/\*\*[^]*?\*\//g
/** Each declaration of these files begins in the first column, and its further lines are indented or close it. */
const DECLARATION = /^(?:\/\*\*(?:[^*]|\*(?!\/))*\*\/\n)?(interface|type|declare var|declare function) (\w+).*\n(?:(?:[ }].*)?\n)*/gm
const MEMBER = /^(?: {4}\/\*\*(?:[^*]|\*(?!\/))*\*\/\n)? {4}(?:readonly )?(\w+).*\n/gm

const { resolve } = createRequire(import.meta.url)
const library = ['', '.iterable', '.asynciterable']
  .map((part) => readFileSync(resolve(`typescript/lib/lib.webworker${part}.d.ts`), 'utf8').replaceAll('\r', ''))
  .join('\n')
const declarations = [...library.matchAll(DECLARATION)]
const taken = []
const names = new Set(VALUES)
for (const name of names) {
  if (OWN.includes(`type ${name} `)) continue
  for (const [whole, kind] of declarations.filter((one) => one[2] === name)) {
    if (kind.startsWith('declare') && !VALUES.includes(name)) continue
    const kept = whole.replace(MEMBER, (line, member) => (LACKING[name]?.includes(member) ? '' : line))
    taken.push(kept.replace('declare var ReadableStream: {\n', `$&${FROM}`).trimEnd())
    for (const [type] of kept.replace(COMMENT, '').matchAll(/(?<!")\b[A-Z]\w+/g)) names.add(type)
  }
}
const [licence] = /\/\*![^]*?\*\//.exec(library)
const head = '// The globals of a class that DWCP runs. Most declarations are a part of those of TypeScript, under this licence:'
const text = [head, licence, '/// <reference lib="es2023" />', OWN, ...taken, ''].join('\n')
for (const ending of ['ts', 'cts']) writeFileSync(`dist/globals.d.${ending}`, text)
