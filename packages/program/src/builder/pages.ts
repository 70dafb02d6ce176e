// Bundles the scripts of a page that a class imports, so that one module holds a whole web application.
import { existsSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { decodeFile } from '@dwcp/base/text'
import type { BuildFailure, Metafile, PartialMessage, Plugin, PluginBuild } from 'esbuild'
import { readSource } from './refusals.js'

/** A comment, which is skipped, or a script element with its attributes and its content. */
const SCRIPT = /<!--[^]*?-->|<script(\s(?:"[^"]*"|'[^']*'|[^"'>])*)?>[^]*?<\/script\s*>/gi
const ATTRIBUTE = /\s([^\s=]+)(?:\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S+)))?/g
/** A relative address of a source that browsers cannot run. Any other script is left to the browser. */
const NEEDS_BUILD = /^(?![a-z][a-z\d+.-]*:|\/).*\.(m?ts|[jt]sx)$/i

/** Tells `onFile` of each file before the bundler reads it. It must be the first plugin. */
export function reporting(onFile: (path: string) => void): Plugin {
  return {
    name: 'reporting',
    setup(build) {
      build.onLoad({ filter: /./, namespace: 'file' }, ({ path }) => {
        onFile(path)
        return undefined
      })
    },
  }
}

/**
 * Replaces `<script type="module" src="./page.ts">` in an HTML file by a script that holds the bundle of that source.
 *
 * @param sources - Gets the paths of the files that went into the scripts.
 */
export function pages(sources: Set<string>, onFile: (path: string) => void): Plugin {
  return {
    name: 'pages',
    setup(build) {
      build.onLoad({ filter: /\.html$/, namespace: 'file' }, async ({ path }) => {
        const html = await decodeFile(await readSource(path), path)
        let contents = ''
        let end = 0
        for (const { 0: element, 1: attributes = '', index } of html.matchAll(SCRIPT)) {
          const src = [...attributes.matchAll(ATTRIBUTE)].find(([, name]) => name?.toLowerCase() === 'src')
          const address = src?.[2] ?? src?.[3] ?? src?.[4] ?? ''
          if (src === undefined || !NEEDS_BUILD.test(address)) continue
          const entry = resolve(dirname(path), address)
          if (!existsSync(entry))
            return { errors: [{ text: `there is no file "${address}"`, location: placeIn(build, path, html, index) }] }
          const script = await bundleScript(build, entry, sources, onFile)
          if (typeof script !== 'string') return { errors: script }
          contents += `${html.slice(end, index)}<script${attributes.replace(src[0], '')}>${script}</script>`
          end = index + element.length
        }
        return end === 0 ? undefined : { contents: contents + html.slice(end), loader: 'text' }
      })
    },
  }
}

function placeIn({ initialOptions }: PluginBuild, path: string, html: string, index: number): NonNullable<PartialMessage['location']> {
  const before = html.slice(0, index).split('\n')
  const line = before.length
  const column = before.at(-1)?.length ?? 0
  return { file: relative(initialOptions.absWorkingDir ?? '', path), line, column, lineText: html.split('\n')[line - 1] ?? '' }
}

/** Gives the text of the script, or the errors. */
async function bundleScript(
  { esbuild, initialOptions: { absWorkingDir = '', define = {} } }: PluginBuild,
  entry: string,
  sources: Set<string>,
  onFile: (path: string) => void,
): Promise<string | PartialMessage[]> {
  const built = await esbuild
    .build({
      entryPoints: [entry],
      absWorkingDir,
      plugins: [reporting(onFile)],
      bundle: true,
      format: 'esm',
      target: 'es2022',
      platform: 'browser',
      loader: { '.html': 'text', '.css': 'text', '.svg': 'text', '.md': 'text' },
      define,
      minifyWhitespace: true,
      metafile: true,
      write: false,
      logLevel: 'silent',
    })
    .catch((failure: BuildFailure) => {
      if (!Array.isArray(failure.errors)) throw failure
      return failure.errors.map(({ text, location }) => ({ text: inPage(text), location }))
    })
  if (Array.isArray(built)) return built
  for (const name of ownInputs(built.metafile)) sources.add(resolve(absWorkingDir, name))
  // The bundler escapes `</script`. After `<!--`, a browser could still miss the end of the element.
  return built.outputFiles[0]?.text.replaceAll('<!--', String.raw`\x3C!--`) ?? ''
}

/** The advice for a class does not fit a page. */
function inPage(text: string): string {
  return text.replace(/^Could not resolve ("node:.*")$/, 'a page runs in a browser, which has no $1')
}

/** The files of a script without those of DWCP's own client, whose version must not make it another program. */
function ownInputs({ inputs, outputs }: Metafile): string[] {
  const names = new Set(Object.values(outputs).flatMap(({ entryPoint }) => entryPoint ?? []))
  for (const name of names)
    for (const { path, original = '' } of inputs[name]?.imports ?? []) if (path in inputs && !/^@?dwcp\//.test(original)) names.add(path)
  return [...names].filter((name) => !/^(\(disabled\):|<data:)/.test(name)).map((name) => name.replace(/ with \{.*\}$/, ''))
}
