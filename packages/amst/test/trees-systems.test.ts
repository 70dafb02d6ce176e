// Tests trees with the rules of Windows and macOS, on the file system of this host.
import { randomBytes } from 'node:crypto'
import { linkSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { openTreeDirectory, sendTree, type TreeReport } from '../src/index.ts'
import { directoryModeOf, stateOf } from '../src/tree/entry.ts'
import { checkTarget } from '../src/tree/names.ts'
import { openDirectories } from '../src/tree/open-directories.ts'
import { at, ground, listing, serve } from './tree-fixture.ts'

const LARGE = randomBytes(1_100_000)

function imitate(platform: string): void {
  const real = process.platform
  Object.defineProperty(process, 'platform', { value: platform })
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: real }))
}

/** Serves an empty directory, and makes one to send that has a file for each path, with that path as its content. */
async function scene(platform: string, paths: readonly string[] = [], allowsLinksOut = false) {
  imitate(platform)
  const from = ground()
  const to = ground()
  for (const path of paths) {
    mkdirSync(join(from, path, '..'), { recursive: true })
    writeFileSync(join(from, path), path)
  }
  const served = await serve(to, { allowsLinksOut })
  return { from, to, served, send: async (directory = '') => sendTree(await served.call(), [`${from}/`], { directory }) }
}

const codesOf = ({ failures }: TreeReport) => Object.fromEntries(failures.map(({ path, code }) => [path, code]))
const namesIn = (directory: string) => readdirSync(directory).filter((name) => name !== '.dwcp')

describe.each(['darwin', 'win32'])('with the rules of %s', (platform) => {
  test('a tree arrives with its large files and links, and is not sent twice', async () => {
    const { from, to, send } = await scene(platform, ['a/b/größe', 'z/last'])
    writeFileSync(join(from, 'a/large'), LARGE)
    linkSync(join(from, 'a/b/größe'), join(from, 'hard'))
    symlinkSync('../z', join(from, 'a/ahead'))
    mkdirSync(join(to, 'hard'))
    expect(await send()).toMatchObject({ movedFiles: 3, failed: 0 })
    const withoutModes = (directory: string) => listing(directory).map((line) => line.replace(/ [0-7]{3} /, ' '))
    const listed = platform === 'win32' ? withoutModes : listing
    expect(listed(to)).toEqual(listed(from))
    expect(await send()).toMatchObject({ movedFiles: 0, keptFiles: 3, failed: 0 })
  })

  test('entries of one tree that differ only in case do not replace each other', async () => {
    const { from, to, send } = await scene(platform, ['Dir/x', 'dir/x', 'LINK', 'NOTE', 'note'])
    symlinkSync('Dir', join(from, 'nOTE'))
    linkSync(join(from, 'LINK'), join(from, 'link'))
    linkSync(join(from, 'dir/x'), join(from, 'to-refused'))
    const report = await send()
    // Links are made at once, and files when their content has arrived.
    const refused = ['dir', 'link', 'to-refused', 'NOTE', 'note']
    expect(codesOf(report)).toEqual(Object.fromEntries(refused.map((path) => [path, 'ERR_AMST_NAME_TAKEN'])))
    expect(namesIn(to)).toEqual(['Dir', 'LINK', 'nOTE'])
    expect(readFileSync(join(to, 'Dir/x'), 'utf8')).toBe('Dir/x')
  })

  test('an entry does not replace what was there under another case, and nor does a tree', async () => {
    const { from, to, send } = await scene(platform, ['readme'])
    writeFileSync(join(from, 'photos'), LARGE)
    writeFileSync(join(to, 'README'), 'kept')
    mkdirSync(join(to, 'Photos'))
    expect(codesOf(await send())).toEqual({ photos: 'ERR_AMST_NAME_TAKEN', readme: 'ERR_AMST_NAME_TAKEN' })
    await expect(send('PHOTOS')).rejects.toThrow(/"PHOTOS" is refused: .* only in case/)
    expect((await send()).failures[0]?.reason).toContain('remove the other file at the receiver')
    expect(namesIn(to)).toEqual(['Photos', 'README'])
  })

  test('a request gets no file of another case', async () => {
    const { to, served, send } = await scene(platform, ['Dir/README'])
    await send()
    const back = ground()
    await using mine = await openTreeDirectory(back)
    for (const path of ['Dir/readme', 'dir/README'])
      await expect(mine.get(await served.call(), [path])).rejects.toThrow(`there is no "${path}" here, only a name in another case`)
    await mine.get(await served.call(), ['Dir/README'])
    expect(namesIn(back)).toEqual(namesIn(join(to, 'Dir')))
  })

  test('the folder of incomplete files is closed in any case, and a name must be UTF-8', async () => {
    const { from, send } = await scene(platform)
    writeFileSync(at(from, 'a\xff'), '')
    expect(codesOf(await send())).toEqual({ 'a\\xff': 'ERR_AMST_NAME_ENCODING' })
    await expect(send('.DWCP/served')).rejects.toThrow('folder of incomplete files')
  })

  test('no path leads through a link, also if it replaces a directory that was used before', async () => {
    const { to, from: outside, send } = await scene(platform, ['secret'])
    mkdirSync(join(to, 'inner'))
    using directories = openDirectories()
    const inner = { parent: directories.addRoot(to), name: Buffer.from('inner') }
    expect(directories.path(inner, Buffer.from('x')).toString()).not.toContain('/proc/')
    renameSync(join(to, 'inner'), join(to, 'moved'))
    symlinkSync(outside, join(to, 'inner'))
    expect(() => directories.path(inner, Buffer.from('x'))).toThrow('ENOTDIR')
    await expect(send('inner')).rejects.toThrow('ENOTDIR')
  })
})

test('macOS refuses a second normalisation of a name', async () => {
  const { to, send } = await scene('darwin', ['e\u0301', '\u00e9'])
  expect(codesOf(await send())).toEqual({ '\u00e9': 'ERR_AMST_NAME_TAKEN' })
  expect(namesIn(to)).toEqual(['e\u0301'])
})

test('Linux takes all of these names', async () => {
  const { from, to, send } = await scene('linux', ['a', 'A', '.DWCP', 'e\u0301', '\u00e9', 'nul', 'a\\b:', 'a.', 'A~1'])
  expect(await send()).toMatchObject({ movedFiles: 9, failed: 0 })
  expect(listing(to)).toEqual(listing(from))
})

test('Windows refuses each name that it cannot have, tells both ends why, and takes the rest', async () => {
  const { to, served, send } = await scene('win32', ['..\\out', 'a:b', 'aux.d/inner', 'dot.', 'DWCP~1/served', 'fine'])
  const report = await send()
  expect(codesOf(report)).toEqual({
    '..\\x5cout': 'ERR_AMST_NAME_CHARACTER',
    'a:b': 'ERR_AMST_NAME_CHARACTER',
    'aux.d': 'ERR_AMST_NAME_DEVICE',
    'dot.': 'ERR_AMST_NAME_ENDING',
    'DWCP~1': 'ERR_AMST_NAME_ALIAS',
  })
  expect(report.failures.find(({ path }) => path === 'dot.')?.reason).toMatch(/ends with a dot or a space: rename it/)
  expect((await served.trees[0]?.report)?.failures).toEqual(report.failures)
  expect(namesIn(to)).toEqual(['fine'])
})

test('Windows refuses such names in a destination, in a request and in the target of a link', async () => {
  const { from, to, served, send } = await scene('win32', [], true)
  for (const [name, target] of Object.entries({ drive: 'C:/Windows', device: 'a/nul', host: '//host/share' }))
    symlinkSync(target, join(from, name))
  expect(codesOf(await send())).toEqual({ drive: 'ERR_AMST_NAME_CHARACTER', device: 'ERR_AMST_NAME_DEVICE', host: 'ERR_AMST_PATH' })
  // A sender with the same rules would turn these backslashes into slashes.
  expect(() => checkTarget(Buffer.from('..\\..\\out'))).toThrow('takes no name with \\')
  await expect(send('..\\out')).rejects.toThrow('takes no name with \\')
  await using mine = await openTreeDirectory(ground())
  await expect(mine.get(await served.call(), ['..\\secret'])).rejects.toThrow('takes no name with \\')
  expect(namesIn(to)).toEqual([])
})

test('Windows sends permissions that let only the owner write', () => {
  imitate('win32')
  const shown = { ...statSync('.', { bigint: true }), mode: 0o666n }
  expect([stateOf(shown).mode, directoryModeOf(shown)]).toEqual([0o644, 0o755])
})
