// Tests that every link from one page of the repository to another leads to a file and a heading that exist.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, normalize, relative } from 'node:path'
import { expect, test } from 'vitest'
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
      const leads = existsSync(join(root, target)) && (heading === undefined || headings(target).has(heading))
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
  const mentions = capture('git', ['grep', '-noE', String.raw`(^|[^/[:alnum:]])docs/[[:alnum:]/_-]+\.md`, '--', ':!benchmarks/results'])
  const missing = mentions.split('\n').filter((line) => {
    const [, name] = /(docs\/[\w/-]+\.md)$/.exec(line) ?? []
    return name !== undefined && !existsSync(join(root, name))
  })
  expect(missing).toEqual([])
})

test('the README leads to each guide', () => {
  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  expect(readdirSync(join(root, 'docs', 'guides')).filter((name) => !readme.includes(`(docs/guides/${name})`))).toEqual([])
})

test('no guide takes more than ten minutes to read, at 150 words a minute', () => {
  const shown = (name: string): string => readFileSync(join(root, 'docs', 'guides', name), 'utf8').replaceAll(/<!--[^]*?-->/g, '')
  const wordsOf = (name: string): number => shown(name).match(/\S*\w\S*/g)?.length ?? 0
  expect(readdirSync(join(root, 'docs', 'guides')).filter((name) => wordsOf(name) > 1500)).toEqual([])
})

function withoutCode(page: string): string {
  return readFileSync(join(root, page), 'utf8').replaceAll(/^```[^]*?^```$|`[^`\n]*`/gm, '')
}

/** Returns the anchors of a page's headings, as GitHub names them. */
function headings(page: string): ReadonlySet<string> {
  if (!page.endsWith('.md')) return new Set()
  const text = readFileSync(join(root, relative('.', page)), 'utf8').replaceAll(/^```[^]*?^```$/gm, '')
  return new Set(
    [...text.matchAll(/^#+ (.+)$/gm)].map(([, title = '']) =>
      title
        .toLowerCase()
        .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
        .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
        .replaceAll(/\s/g, '-'),
    ),
  )
}
