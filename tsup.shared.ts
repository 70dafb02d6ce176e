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

/** How every package is built: types are written by scripts/dts.mjs. esbuild drops unused code; `treeshake` would take eight times as long. */
export function library(
  entry: readonly string[] | Readonly<Record<string, string>>,
  { plugins = [], ...options }: { plugins?: readonly object[]; [name: string]: unknown } = {},
): object {
  return {
    entry,
    format: ['esm', 'cjs'],
    dts: false,
    shims: true,
    sourcemap: true,
    clean: true,
    target: 'node26',
    footer: ({ format }: { format: string }) => (format === 'cjs' ? { js: PLAIN_EXPORTS } : {}),
    plugins: [requireLazily, ...plugins, oneByteComments],
    ...options,
  }
}
