// Reads the pages whose samples the tests run: those of today, and those of 3.4.0, whose samples must keep working.
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { capture, root } from './workspace.mjs'

/** The patterns of the manual's pages, without its internals. */
export const MANUAL = ['docs/*.md', 'docs/!(internals)/*.md']
/** The commit of 3.4.0. */
const FROZEN = 'b400e2ce'
/** Matches the blocks that a reader sees, and those in comments, which only the test uses. */
const BLOCK = /^(?:```(?=\w)|<!-- (?=(?:sh|text|Ctrl-C)\b))([\w-]+)([^\n]*?)(?:\n([^]*?)^(?:```|-->)| -->)$/gm
/** A page builds on another one, or on a section of it, with `<!-- after ../operating/set-up-a-cluster.md#on-one-host -->`. */
const AFTER = /^<!-- after ([^\s#]+)(?:#(\S+))? -->$/gm

/**
 * Where a safe default has broken a sample of 3.4.0 on purpose, this is the step that the changelog gives, applied to that sample.
 *
 * @type {readonly { page: string, from: string, to: string }[]}
 */
export const UPGRADE_STEPS = [
  {
    page: 'docs/guides/recovery.md',
    from: '--passphrase-file passphrase --yes',
    to: '--passphrase-file passphrase --rights restore --yes',
  },
  { page: 'docs/guides/recovery.md', from: 'invite --node-id app', to: 'invite --node-id app --role request' },
  {
    page: 'docs/guides/monitoring.md',
    from: `<!-- sh on=east,west,north\nnode -e "fetch('http://$(cat /etc/manual-address):7480/metrics')`,
    to: `<!-- sh on=east,west,north as=dwcp\nnode -e "fetch('http://$(cat /etc/manual-address):7480/metrics', { headers: { authorization: 'Bearer $(dwcp token create --role viewer)' } })`,
  },
]

/** Returns the empty text for a page that is gone. @param {string} page */
export const todaysPage = (page) => (existsSync(join(root, page)) ? readFileSync(join(root, page), 'utf8') : '')

export const manualPages = () => globSync(MANUAL, { cwd: root }).toSorted()

/** Lists the pages that describe a task. They are all of a subject but its overview, its options and its troubleshooting. */
export const taskPages = () =>
  manualPages().filter((page) => /^docs\/(?!reference\/)\w+\/(?!README|troubleshooting|(\w+-)?options\.)/.test(page))

/**
 * Returns today's page, or one section of it, with the text of what it builds on in place of each mark `after`.
 *
 * @param {string} page
 * @param {string} [anchor]
 * @returns {string}
 */
export function typedPage(page, anchor) {
  const text = readFileSync(join(root, page), 'utf8')
  const own = anchor === undefined ? text : sectionOf(text, anchor)
  return own.replaceAll(AFTER, (_, path, section) => typedPage(join(dirname(page), path), section))
}

/**
 * Lists the pages that are typed whole when this one is, in their order and with itself.
 *
 * @param {string} page
 * @returns {readonly string[]}
 */
export function pagesTypedWith(page) {
  const whole = [...todaysPage(page).matchAll(AFTER)].filter(([, , section]) => section === undefined)
  return [...whole.flatMap(([, path = '']) => pagesTypedWith(join(dirname(page), path))), page]
}

/** Lists the headings of a page, each with the anchor that GitHub gives it. @param {string} text */
export function headingsOf(text) {
  return [...text.matchAll(/^```[^]*?^```$|^<!--[^]*?-->|^(#+) (.+)$/gm)].flatMap(({ 1: marks, 2: title = '', index }) => {
    const anchor = title
      .toLowerCase()
      .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(/\s/g, '-')
    return marks === undefined ? [] : [{ anchor, level: marks.length, index }]
  })
}

/** @param {string} text @param {string} anchor */
function sectionOf(text, anchor) {
  const headings = headingsOf(text)
  const first = headings.find((heading) => heading.anchor === anchor)
  if (first === undefined) throw new Error(`a page builds on the section #${anchor}, which is not there`)
  return text.slice(first.index, headings.find(({ index, level }) => index > first.index && level <= first.level)?.index)
}

/** Returns a file of 3.4.0, with the steps of the upgrade. @param {string} page */
export function frozenPage(page) {
  let text = capture('git', ['show', `${FROZEN}:${page}`], { cwd: root })
  for (const { from, to } of UPGRADE_STEPS.filter((step) => step.page === page)) {
    if (!text.includes(from)) throw new Error(`${page} of 3.4.0 does not have ${from}`)
    text = text.replaceAll(from, () => to)
  }
  return text
}

/** Lists the names in a folder of 3.4.0. @param {string} folder */
export const frozenNames = (folder) =>
  capture('git', ['ls-tree', '--name-only', `${FROZEN}:${folder}`], { cwd: root })
    .trim()
    .split('\n')

/** @param {string} text */
export const blocksOf = (text) =>
  Array.from(text.matchAll(BLOCK), ([, language = '', words = '', body = '']) => ({ language, words, body }))
