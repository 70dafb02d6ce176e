import { isBuiltin } from 'node:module'
import { relative } from 'node:path'
import { readFileLimited } from '@dwcp/base'
import { decodeFile } from '@dwcp/base/text'
import type { Message, Plugin } from 'esbuild'
import { ProgramError } from '../messages/program-error.js'
import { IN_APPLICATION, missingGlobals } from './globals.js'

/** What a program uses instead of a module of Node. */
const INSTEAD: readonly (readonly [RegExp, string])[] = [
  [/^(fs|sqlite)/, "keep data in the class's fields, which are durable, or import a .txt or .json file"],
  [/^crypto/, 'use the global `crypto`, which has `randomUUID`, `getRandomValues` and `subtle`'],
  [/^http/, 'use `fetch` to call out, and a method `fetch(request)` to serve'],
  [/^(buffer|string_decoder)/, 'use `Uint8Array`, `TextEncoder` and `TextDecoder`'],
  [/^(url|querystring)/, 'use the globals `URL` and `URLSearchParams`'],
  [/^timers/, 'use the globals `setTimeout` and `setInterval`'],
  [/^events/, 'use a `Feed` or an `EventTarget`, or install the npm package "events" and import that'],
  [/^stream/, 'use the globals `ReadableStream` and `TransformStream`'],
]
/** Packages that do nothing but load a native module. */
const NATIVE = /\.node$|^(bindings|node-gyp-build|node-gyp-build-optional-packages|(@mapbox\/)?node-pre-gyp)$/
const OF_LIBRARY = /(^|[\\/])node_modules[\\/]/

const buildError = (message: string): Error => new ProgramError('ERR_PROGRAM_BUILD', message)

/** Reads a file of the program. A larger one could not fit into a module that a node takes. */
export function readSource(path: string): Promise<Buffer> {
  return readFileLimited(path, { maxBytes: 64 << 20, refuse: buildError })
}

/** Decodes a file of the program. esbuild reads those of libraries by itself, and takes them for UTF-8 whatever they hold. */
export async function decodeSource(path: string, content: Buffer): Promise<string> {
  return OF_LIBRARY.test(path) ? content.toString() : decodeFile(content, path, buildError)
}

/** Refuses what would only fail later, on the node. */
export const refusals: Plugin = {
  name: 'refusals',
  setup(build) {
    build.onLoad({ filter: /\.([cm]?[jt]s|[jt]sx)$/i }, async ({ path }) => {
      if (OF_LIBRARY.test(path)) return undefined
      const contents = await decodeSource(path, await readSource(path))
      const uses = await missingGlobals(relative(build.initialOptions.absWorkingDir ?? '', path), contents)
      return {
        contents,
        loader: 'default',
        errors: uses.filter(({ isRefused }) => isRefused).map(({ text, location }) => ({ text, location })),
      }
    })
    build.onResolve({ filter: /^@dwcp\// }, ({ path }) => {
      const text = `"${path}" runs beside a program, and not in one: a class imports only Feed, effects and program from "@dwcp/program"`
      return { errors: [{ text: `${text}. Put the class into a file of its own, or use \`import type\`` }] }
    })
    // Its own errors would be about the first few of the modules of Node that its dependencies import.
    build.onResolve({ filter: /^jsonwebtoken$/ }, () => ({
      errors: [
        { text: '"jsonwebtoken" needs "node:crypto", which a program lacks: use the package "jose", which needs only `crypto.subtle`' },
      ],
    }))
    build.onResolve({ filter: new RegExp(NATIVE.source) }, ({ path }) => ({
      errors: [
        { text: `"${path}" loads a native module, which cannot run in a program: use a library in JavaScript, or ${IN_APPLICATION}` },
      ],
    }))
  },
}

/** An error of the bundler, with its place and what to do instead. */
export function inWords({ text, location }: Message): string {
  const place = location === null || location.file === '<stdin>' ? '' : `${location.file}:${location.line}:${location.column + 1}: `
  return `${place}${explained(text)}${place === '' ? '' : `\n    ${location?.lineText.trim().slice(0, 160)}`}`
}

function explained(text: string): string {
  if (text.startsWith('Top-level await')) return 'the top level cannot `await`, since it runs when the program is built: do it in a method'
  const missing = /^Could not resolve "(.*)"$/.exec(text)?.[1]
  if (missing === undefined) return text
  if (missing.startsWith('.') || missing.startsWith('/')) return `there is no file "${missing}"`
  if (!isBuiltin(missing) && !missing.startsWith('node:')) return `the package "${missing}" is not installed: install it with npm`
  const instead = INSTEAD.find(([pattern]) => pattern.test(missing.replace('node:', '')))?.[1] ?? 'use a library that runs in browsers'
  return `a program has no "${missing}", since its whole state must be able to move: ${instead}. Or ${IN_APPLICATION}`
}
