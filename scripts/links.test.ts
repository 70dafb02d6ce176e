// Tests that every link from one page of the repository to another leads to a file and a heading that exist.
import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join, normalize } from 'node:path'
import { expect, test } from 'vitest'
import { headingsOf, manualPages, taskPages, todaysPage } from './manual-pages.mjs'
import { capture, root } from './workspace.mjs'

const LINK = /\]\((?!\w+:)([^)\s#]*)(?:#([^)\s]+))?\)/g
/** Matches folders and source files of the repository, but none that are built or downloaded. */
const SOURCE = /(?<![\w/.-])(?:packages|scripts|benchmarks)\/(?!(?:[\w.-]+\/)*(?:dist|build|node_modules))[\w./-]*\w(?![\w*-])/g
const pages = capture('git', ['ls-files', '*.md'])
  .split('\n')
  .filter((name) => name !== '' && existsSync(join(root, name)))

test('every link leads to a file and a heading that are there', () => {
  const broken = pages.flatMap((page) =>
    [...withoutCode(page).matchAll(LINK)].flatMap(([link, path = '', heading]) => {
      const target = path === '' ? page : normalize(join(dirname(page), path))
      const leads = existsSync(join(root, target)) && (heading === undefined || hasHeading(target, heading))
      return leads ? [] : [`${page}: ${link}`]
    }),
  )
  expect(broken).toEqual([])
  expect(pages.length).toBeGreaterThan(50)
})

test('every folder and source file that a page names is there', () => {
  const missing = pages.flatMap((page) =>
    [...readFileSync(join(root, page), 'utf8').matchAll(SOURCE)].flatMap(([path]) =>
      existsSync(join(root, path)) ? [] : [`${page}: ${path}`],
    ),
  )
  expect(missing).toEqual([])
})

test('code and text name no page of docs/ that is not there', () => {
  // These scripts name pages of 3.4.0, and fail by themselves if one is missing there.
  const leftOut = [':!benchmarks/results', ':!scripts/manual-pages.mjs', ':!scripts/manual.test.ts', ':!scripts/readmes.test.ts']
  const mentions = capture('git', ['grep', '-noE', String.raw`(^|[^/[:alnum:]])docs/[[:alnum:]/_-]+\.md`, '--', ...leftOut])
  const missing = mentions.split('\n').filter((line) => {
    const [, name] = /(docs\/[\w/-]+\.md)$/.exec(line) ?? []
    return name !== undefined && !existsSync(join(root, name))
  })
  expect(missing).toEqual([])
})

test('the index of its folder leads to each page of the manual', () => {
  const isListed = (page: string): boolean => todaysPage(join(dirname(page), 'README.md')).includes(`](${basename(page)}`)
  expect(manualPages().filter((page) => basename(page) !== 'README.md' && !isListed(page))).toEqual([])
})

test('no task takes more than ten minutes to read, at 150 words a minute', () => {
  const shown = (page: string): string => todaysPage(page).replaceAll(/<!--[^]*?-->/g, '')
  expect(taskPages().filter((page) => (shown(page).match(/\S*\w\S*/g)?.length ?? 0) > 1500)).toEqual([])
})

test('the manual without its internals has at most 95,000 words, with its tables, samples and generated pages', () => {
  const words = manualPages().flatMap((page) => todaysPage(page).match(/\S+/g) ?? [])
  expect(words.length).toBeLessThanOrEqual(95_000)
  expect(words.length).toBeGreaterThan(50_000)
})

function withoutCode(page: string): string {
  return readFileSync(join(root, page), 'utf8').replaceAll(/^```[^]*?^```$|`[^`\n]*`/gm, '')
}

function hasHeading(page: string, anchor: string): boolean {
  return page.endsWith('.md') && headingsOf(todaysPage(page)).some((heading) => heading.anchor === anchor)
}
