// Finds what the user docs show. Those are the README, the manual without its internals, and the READMEs of the packages, with the
// examples that they link to.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { MANUAL } from './manual-pages.mjs'

const PAGES = ['README.md', ...MANUAL, 'packages/*/README.md']
const OF_PRIVATE_PACKAGE = /^packages.(base|compliance|sim)\b/
const EXAMPLES = ['examples/*.mjs', 'examples/*/*.{mjs,ts}']
const CODE = /^```[^]*?^```|`[^`\n]+`/gm
const IMPORT = /^import [^']*'@dwcp\/.*/gm
const WORDS = [/[\w$]+/g, /(?<![\w-])--?\w[\w-]*/g, /\w[\w-]*/g]

/**
 * Returns each name, command and flag that the docs of a checkout print as code, or that an example imports.
 *
 * @param {string} checkout
 * @returns {ReadonlySet<string>}
 */
export function shownWords(checkout) {
  const find = (/** @type {string[]} */ files, /** @type {RegExp} */ pattern) =>
    globSync(files, { cwd: checkout })
      .filter((file) => !OF_PRIVATE_PACKAGE.test(file))
      .flatMap((file) => readFileSync(join(checkout, file), 'utf8').match(pattern) ?? [])
  const code = [...find(PAGES, CODE), ...find(EXAMPLES, IMPORT)].join('\n')
  return new Set(WORDS.flatMap((pattern) => code.match(pattern) ?? []))
}
