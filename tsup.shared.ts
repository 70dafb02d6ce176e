import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

/** Jest runs CommonJS without `import()`, so the parts that are loaded lazily are required there. */
const requireLazily = {
  name: 'require-lazily',
  renderChunk(this: { readonly format: string }, code: string): { code: string } | undefined {
    if (this.format !== 'cjs') return undefined
    const loaded = 'Promise.resolve().then(() => require($1)).then((exported) => ({ default: exported, ...exported }))'
    return { code: code.replaceAll(/\bimport\(("[^"]+")\)/g, loaded) }
  },
}

/**
 * V8 keeps the text of each loaded file, with two bytes for every character if a single one is beyond Latin-1. esbuild escapes those in
 * strings, but not in the comments that it keeps.
 */
const oneByteComments = {
  name: 'one-byte-comments',
  renderChunk(code: string): { code: string } {
    const escaped = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`
    return { code: code.replaceAll(/^ *(?:\/\*|\*|\/\/).*/gm, (comment) => comment.replaceAll(/[\u{100}-\u{10ffff}]/gu, escaped)) }
  },
}

/** esbuild exports getters, which `jest.spyOn` cannot replace. */
const PLAIN_EXPORTS = 'module.exports = { ...module.exports };'

/** Bundles private siblings from their source files, so that those which a package does not use are left out whole. */
export const fromSource = (options: object): object => Object.assign(options, { conditions: ['@dwcp/source'] })

/** Returns the path of the internal entry that goes with a public one: `internal` for `index`, and `internal-NAME` for any other. */
const internalOf = (path: string): string => path.replace(/[^/]+$/, (name) => `internal-${name}`.replace('-index', ''))
const hasInternal = (source: string): boolean => existsSync(internalOf(source))

/**
 * An internal entry has all names of its public one, so only the internal one is bundled, and the public one takes its names from there.
 * Two bundles of CommonJS would each have their own copy of all state and classes.
 */
function publicEntries(sources: readonly string[]): object {
  return {
    name: 'public-entries',
    buildEnd(this: { readonly format: string }, { writtenFiles }: { readonly writtenFiles: readonly { readonly name: string }[] }): void {
      for (const source of sources) {
        const lists = [...readFileSync(source, 'utf8').matchAll(/^export \{([^}]*)\}/gm)].flatMap(([, list = '']) => list.split(','))
        const names = lists.flatMap((one) => /^\s*(?:\w+ as )?(\w+)\s*$/.exec(one)?.[1] ?? []).join(', ')
        const own = basename(source).replace(/ts$/, this.format === 'cjs' ? 'cjs' : 'js')
        const internal = internalOf(own)
        const built = writtenFiles.find(({ name }) => basename(name) === internal)
        if (built === undefined) throw new Error(`${internal} was not built`)
        const commonJs = `'use strict'\nconst { ${names} } = require('./${internal}')\nmodule.exports = { ${names} }\n`
        writeFileSync(join(dirname(built.name), own), this.format === 'cjs' ? commonJs : `export { ${names} } from './${internal}'\n`)
      }
    },
  }
}

/** How every package is built: types are written by scripts/dts.mjs. esbuild drops unused code; `treeshake` would take eight times as long. */
export function library(
  entry: readonly string[] | Readonly<Record<string, string>>,
  { plugins = [], ...options }: { plugins?: readonly object[]; [name: string]: unknown } = {},
): object {
  const sources = Object.values(entry)
  const bundled = Object.entries(entry).map((pair) => (hasInternal(pair[1]) ? pair.map(internalOf) : pair))
  return {
    entry: Array.isArray(entry) ? bundled.map(([, source]) => source) : Object.fromEntries(bundled),
    format: ['esm', 'cjs'],
    dts: false,
    shims: true,
    sourcemap: true,
    clean: true,
    target: 'node26',
    footer: ({ format }: { format: string }) => (format === 'cjs' ? { js: PLAIN_EXPORTS } : {}),
    plugins: [requireLazily, ...plugins, oneByteComments, publicEntries(sources.filter(hasInternal))],
    ...options,
  }
}
