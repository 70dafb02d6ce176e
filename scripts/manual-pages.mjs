// Reads the pages whose samples the tests run: those of today, and those of 3.4.0, whose samples must keep working.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { capture, root } from './workspace.mjs'

/** The commit of 3.4.0. */
const FROZEN = 'b400e2ce'
/** Matches the blocks that a reader sees, and those in comments, which only the test uses. */
const BLOCK = /^(?:```(?=\w)|<!-- (?=(?:sh|text|Ctrl-C)\b))([\w-]+)([^\n]*?)(?:\n([^]*?)^(?:```|-->)| -->)$/gm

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
