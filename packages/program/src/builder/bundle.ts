import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { isBuiltin } from 'node:module'
import { basename, dirname, resolve } from 'node:path'
import type { BuildFailure, Message, Plugin } from 'esbuild'
import { ProgramError } from '../messages/program-error.js'

/** The user's code with its libraries, as one script. */
export interface Bundle {
  readonly code: string
  readonly map: string
  /** A hash of the files that went into it. Neither their places nor the versions of our tools change it. */
  readonly source: string
}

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
const IN_APPLICATION = 'do that work in a function of the application, `startNode({ effects })`, and call it through `effects()`'
/** Packages that do nothing but load a native module. */
const NATIVE = /\.node$|^(bindings|node-gyp-build|node-gyp-build-optional-packages|(@mapbox\/)?node-pre-gyp)$/
const MOST_ERRORS = 5

/** @throws `ERR_PROGRAM_BUILD` */
export async function bundle(file: string): Promise<Bundle> {
  const { build } = await import('esbuild')
  const folder = dirname(file)
  const { outputFiles, metafile } = await build({
    stdin: { contents: `import * as exported from ${JSON.stringify(`./${basename(file)}`)}; $dwcp.serve(exported)`, resolveDir: folder },
    absWorkingDir: folder,
    plugins: [refusals],
    bundle: true,
    format: 'iife',
    banner: { js: "'use strict';" },
    target: 'es2023',
    platform: 'browser',
    conditions: ['worker', 'module'],
    loader: { '.html': 'text', '.css': 'text', '.svg': 'text', '.md': 'text' },
    define: { 'process.env.NODE_ENV': '"production"' },
    logOverride: { 'empty-import-meta': 'debug' },
    legalComments: 'none',
    sourcemap: 'external',
    sourcesContent: false,
    outfile: 'program.js',
    metafile: true,
    write: false,
    logLevel: 'silent',
  }).catch((failure: BuildFailure) => {
    if (!Array.isArray(failure.errors)) throw failure
    throw new ProgramError('ERR_PROGRAM_BUILD', failure.errors.slice(0, MOST_ERRORS).map(inWords).join('\n'))
  })
  const inputs = Object.keys(metafile.inputs).filter((name) => !/^(<stdin>|dwcp:|\(disabled\):|<data:)/.test(name))
  const hashes: string[] = []
  for (const name of inputs) hashes.push(sha256(await readFile(resolve(folder, name.replace(/ with \{.*\}$/, '')))))
  const [map = '', code = ''] = outputFiles.map(({ text }) => text)
  return { code, map, source: sha256(hashes.toSorted().join()) }
}

const refusals: Plugin = {
  name: 'dwcp',
  setup(build) {
    // The runtime has these already, so they resolve wherever the user's file lies.
    build.onResolve({ filter: /^(@dwcp\/(core\/)?|dwcp\/)program$/ }, () => ({ path: 'program', namespace: 'dwcp' }))
    build.onLoad({ filter: /./, namespace: 'dwcp' }, () => ({ contents: 'export const { Feed, effects, program } = $dwcp.api' }))
    build.onResolve({ filter: /^@dwcp\// }, ({ path }) => {
      const text = `"${path}" runs beside a program, and not in one: a class imports only Feed, effects and program from "@dwcp/program"`
      return { errors: [{ text: `${text}. Put the class into a file of its own, or use \`import type\`` }] }
    })
    build.onResolve({ filter: new RegExp(NATIVE.source) }, ({ path }) => ({
      errors: [
        { text: `"${path}" loads a native module, which cannot run in a program: use a library in JavaScript, or ${IN_APPLICATION}` },
      ],
    }))
  },
}

function inWords({ text, location }: Message): string {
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

function sha256(content: Uint8Array | string): string {
  return createHash('sha256').update(content).digest('hex')
}
