import { createHash } from 'node:crypto'
import { basename, dirname, resolve } from 'node:path'
import type { BuildFailure, Plugin } from 'esbuild'
import { ProgramError } from '../messages/program-error.js'
import { DEFINED, type MissingGlobal, missingGlobals, warningsOf } from './globals.js'
import { pages, reporting } from './pages.js'
import { decodeSource, inWords, readSource, refusals } from './refusals.js'

/** The user's code with its libraries, as one script. */
export interface Bundle {
  readonly code: string
  readonly map: string
  /** A hash of the files that went into it. Neither their places nor the versions of our tools change it. */
  readonly source: string
  readonly warnings: readonly string[]
  /** The content of each file, by its path from the folder of the main file. */
  readonly inputs: ReadonlyMap<string, Buffer>
  readonly main: string
}

const MOST_ERRORS = 5

/** @throws `ERR_PROGRAM_BUILD` */
export async function bundle(file: string, onFile: (path: string) => void): Promise<Bundle> {
  const { build } = await import('esbuild')
  const folder = dirname(file)
  const ofPages = new Set<string>()
  const { outputFiles, metafile } = await build({
    stdin: { contents: `import * as exported from ${JSON.stringify(`./${basename(file)}`)}; $dwcp.serve(exported)`, resolveDir: folder },
    absWorkingDir: folder,
    plugins: [reporting(onFile), runtime, reactForEdges, refusals, pages(ofPages, onFile)],
    bundle: true,
    format: 'iife',
    banner: { js: "'use strict';" },
    target: 'es2023',
    platform: 'browser',
    conditions: ['worker', 'module'],
    loader: { '.html': 'text', '.css': 'text', '.svg': 'text', '.md': 'text' },
    define: DEFINED,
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
  const contents = new Map<string, Buffer>()
  const uses: MissingGlobal[] = []
  for (const name of inputs) {
    const content = await readSource(resolve(folder, name.replace(/ with \{.*\}$/, '')))
    hashes.push(sha256(content))
    contents.set(name, content)
    const isUsed = (metafile.outputs['program.js']?.inputs[name]?.bytesInOutput ?? 0) > 0
    if (isUsed && /\.([cm]?[jt]s|[jt]sx)$/i.test(name)) uses.push(...(await missingGlobals(name, await decodeSource(name, content))))
  }
  for (const path of ofPages) hashes.push(sha256(await readSource(path)))
  const [map = '', code = ''] = outputFiles.map(({ text }) => text)
  const main = metafile.inputs['<stdin>']?.imports[0]?.path ?? ''
  return { code: withFreshUsing(code), map, inputs: contents, main, source: sha256(hashes.toSorted().join()), warnings: warningsOf(uses) }
}

/**
 * esbuild lowers `using` to variables of the whole function, and never resets them. So a loop that has caught an error from such a block
 * would get it again in each later round. The last argument resets them, after the others were read. No line moves.
 */
function withFreshUsing(code: string): string {
  return code.replaceAll(/\b(__callDispose\d*\(_stack\d*, (_error\d*), (_hasError\d*))\)/g, '$1, $2 = $3 = void 0)')
}

const runtime: Plugin = {
  name: 'runtime',
  setup(build) {
    // The runtime has these already, so they resolve wherever the user's file lies.
    build.onResolve({ filter: /^(@dwcp\/(core\/)?|dwcp\/)program$/ }, () => ({ path: 'program', namespace: 'dwcp' }))
    build.onLoad({ filter: /./, namespace: 'dwcp' }, () => ({
      contents: [
        'export const { Feed, disconnect, effects, program, schedule, schedules, unschedule, isUpgrading } = $dwcp.api',
        'export const forget = /* @__PURE__ */ $dwcp.importForget()',
        'export const env = /* @__PURE__ */ $dwcp.importEnv()',
      ].join('\n'),
    }))
  },
}

/** React 19's renderer for browsers opens a `MessageChannel` while it loads. Its renderer for edge servers has the same exports. */
const reactForEdges: Plugin = {
  name: 'react',
  setup(build) {
    build.onResolve({ filter: /^react-dom\/server$/ }, async ({ kind, resolveDir }) => {
      const found = await build.resolve('react-dom/server.edge', { kind, resolveDir })
      return found.errors.length === 0 ? { path: found.path } : undefined
    })
  },
}

function sha256(content: Uint8Array | string): string {
  return createHash('sha256').update(content).digest('hex')
}
