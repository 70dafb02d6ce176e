// Each page that a new user follows is typed from its top to its end, and what its commands print is compared with the page.
import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { isDeepStrictEqual, promisify } from 'node:util'
import { expect, test } from 'vitest'
import { blocksOf, frozenNames, frozenPage, pagesTypedWith, taskPages, todaysPage, typedPage, UPGRADE_STEPS } from './manual-pages.mjs'
import { root } from './workspace.mjs'

/** This only ends a page that hangs. The longest one takes minutes while other pages share a slow host with it. */
const LONGEST_PAGE_MS = 1_200_000
/** Each page gets machines of its own, which nothing else can reach and which end with its process. */
const APART = ['--mount', '--net', '--pid', '--fork', '--kill-child']

/** These guides of 3.4.0 need what only `npm run test:pods` and `test:machines` have, libvirt, a container or disk image, or Windows. */
const UNTYPED = ['kubernetes.md', 'debian.md', 'postgresql.md', 'libvirt.md', 'images.md', 'windows-and-macos.md', 'orchestrator.md']
/** Each of these pages of 3.4.0 goes on with the group that the one before has left, so they are typed in one run. */
const OPERATIONS = ['docs/guides/set-up.md', 'docs/guides/monitoring.md', 'docs/operations.md', 'docs/guides/recovery.md']
const FIRST_PAGES = ['README.md', 'docs/start.md']

const samplesOf = (text: string) => blocksOf(text).filter(({ words }) => !words.includes('untested'))
const hasCommands = (text: string): boolean => samplesOf(text).some(({ language }) => language !== 'text' && language !== 'mermaid')

const typed = ['README.md', ...taskPages()].filter((page) => hasCommands(todaysPage(page)) && !/^<!-- untyped: /m.test(todaysPage(page)))
// A page that another one builds on whole is typed only in the run of that one.
const todays = typed.filter((page) => !typed.some((other) => other !== page && pagesTypedWith(other).includes(page)))

const guides = frozenNames('docs/guides').flatMap((name) => (UNTYPED.includes(name) ? [] : `docs/guides/${name}`))
// Samples of 3.4.0 that are still those of a page of today are typed only once.
const frozen = [...FIRST_PAGES, OPERATIONS.join(' + '), ...guides.filter((page) => !OPERATIONS.includes(page))].filter((pages) => {
  const samples = samplesOf(pages.split(' + ').map(frozenPage).join('\n'))
  return !todays.some((page) => isDeepStrictEqual(samplesOf(typedPage(page)), samples))
})
const runs = [
  ...todays.map((page) => [pagesTypedWith(page).join(' + '), page, []] as const),
  ...frozen.map((page) => [`${page} of 3.4.0`, page, ['--frozen']] as const),
]
// The runs of several pages take longest, so they begin first.
runs.sort(([one], [other]) => Number(other.includes(' + ')) - Number(one.includes(' + ')))
const canBeApart = spawnSync('unshare', [...APART, 'ip', 'link', 'set', 'lo', 'up']).status === 0

test.skipIf(!canBeApart).concurrent.each(runs)('%s does what it says', { timeout: LONGEST_PAGE_MS + 10_000 }, async (_, page, flags) => {
  // The shell is the first process of its machine, so it has to reap the processes that the page's commands leave behind.
  const words = [...APART, 'sh', '-c', '"$0" "$@"; exit $?', process.execPath, join(root, 'scripts', 'manual.mjs'), page, ...flags]
  // unshare ignores SIGTERM while it waits for its child.
  const { stdout } = await promisify(execFile)('unshare', words, { cwd: root, timeout: LONGEST_PAGE_MS, killSignal: 'SIGKILL' })
  expect(stdout).toContain(`${page}: `)
})

test('the README and Start of 3.4.0 need no step of the upgrade', () => {
  expect(UPGRADE_STEPS.filter(({ page }) => FIRST_PAGES.includes(page))).toEqual([])
})
