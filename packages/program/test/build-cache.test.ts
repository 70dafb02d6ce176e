import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { cached } from '../src/builder/build-cache.ts'
import { type BuildOptions, buildProgram } from '../src/index.ts'
import { Host } from './host.ts'

const PACKAGE = join(import.meta.dirname, '..')

function openFolder() {
  const root = fs.mkdtempSync(join(tmpdir(), 'dwcp-cache-'))
  onTestFinished(() => fs.rmSync(root, { recursive: true }))
  const cacheFolder = join(root, 'cache')
  return {
    root,
    cacheFolder,
    entries: () => fs.readdirSync(cacheFolder).map((name) => join(cacheFolder, name)),
    /** All files have the same time, so that only their content tells them apart. */
    write(name: string, text: string) {
      fs.mkdirSync(dirname(join(root, name)), { recursive: true })
      fs.writeFileSync(join(root, name), text)
      fs.utimesSync(join(root, name), 1, 1)
    },
  }
}

/** Gives a function that asks the cache, and says whether the module had to be made. */
function asking(folder: string) {
  return async (inputs: string): Promise<boolean> => {
    let isMade = false
    const module = await cached(folder, inputs, async () => {
      isMade = true
      return Buffer.from(`module of ${inputs}`)
    })
    expect(Buffer.from(module).toString()).toBe(`module of ${inputs}`)
    return isMade
  }
}

test('a kept module is used only while the files, their resolution and the options are the same', async () => {
  const { cacheFolder, entries, root, write } = openFolder()
  const warnings: string[] = []
  const build = (options?: BuildOptions) =>
    buildProgram(join(root, 'app/main.ts'), { cacheFolder, onWarning: (text) => warnings.push(text), ...options })
  const valueOf = async () => new Host(await build()).call('value')
  const main = (modifier: string) =>
    `import value from 'lib'\nexport default class { value() { return value }\n${modifier} host() { return navigator } }`
  write('app/main.ts', main('public '))
  write('node_modules/lib/index.js', 'export default 1')
  const first = await build()
  const [entry = ''] = entries()
  fs.linkSync(entry, join(root, 'link'))
  expect(await build()).toEqual(first)
  // A file that was written again would no longer have its second name.
  expect(fs.statSync(entry).nlink).toBe(2)
  expect(warnings).toHaveLength(2)

  write('node_modules/lib/index.js', 'export default 2')
  expect(await valueOf()).toBe(2)
  // No file that was read so far changes here.
  write('app/node_modules/lib/index.js', 'export default 3')
  expect(await valueOf()).toBe(3)
  expect(await build({ maxSteps: 200_000 })).not.toEqual(await build())
  // The bundler gives the same code for this.
  write('app/main.ts', main('private'))
  const hidden = new Host(await build())
  expect(() => hidden.call('host')).toThrow('offers no method')
})

test('another builder or runtime of the same version does not use a kept module', () => {
  const { cacheFolder, entries, root, write } = openFolder()
  write('main.ts', 'export default class {}')
  for (const name of ['package.json', 'dist']) fs.cpSync(join(PACKAGE, name), join(root, 'builder', name), { recursive: true })
  fs.symlinkSync(join(PACKAGE, 'node_modules'), join(root, 'builder/node_modules'))
  const builder = pathToFileURL(join(root, 'builder/dist/index.js')).href
  const entriesAfterBuild = (): number => {
    const script = `await (await import('${builder}')).buildProgram('main.ts', { cacheFolder: process.argv[1] })`
    execFileSync(process.execPath, ['--input-type=module', '--eval', script, cacheFolder], { cwd: root })
    return entries().length
  }
  expect([entriesAfterBuild(), entriesAfterBuild()]).toEqual([1, 1])
  fs.appendFileSync(join(root, 'builder/dist/index.js'), '\n;')
  expect(entriesAfterBuild()).toBe(2)
  fs.appendFileSync(join(root, 'builder/dist/guest/runtime.js'), '\n;')
  expect(entriesAfterBuild()).toBe(3)
})

test.for<[string, (entry: string, other: string) => unknown]>([
  ['is cut', (entry) => fs.truncateSync(entry, 40)],
  ['is empty', (entry) => fs.truncateSync(entry, 0)],
  ['has more bytes', (entry) => fs.appendFileSync(entry, 'x')],
  ['is that of other inputs', (entry, other) => fs.renameSync(other, entry)],
  ['others may write', (entry) => fs.chmodSync(entry, 0o622)],
  ['belongs to another user', (entry) => fs.chownSync(entry, 65_534, 65_534)],
  ['is a link', (entry, other) => [fs.renameSync(entry, other), fs.symlinkSync(other, entry)]],
  ['is a pipe', (entry) => [fs.rmSync(entry), execFileSync('mkfifo', ['-m', '600', entry])]],
])('a file that %s is replaced', async ([what, damage], { skip }) => {
  skip(what.includes('another user') && process.geteuid?.() !== 0, 'only root can give a file away')
  const { cacheFolder, entries } = openFolder()
  const isMade = asking(cacheFolder)
  await isMade('one')
  const [entry = ''] = entries()
  await isMade('other')
  expect(await isMade('one')).toBe(false)
  damage(entry, entries().find((path) => path !== entry) ?? '')
  expect([await isMade('one'), await isMade('one')]).toEqual([true, false])
  expect([fs.statSync(cacheFolder).mode & 0o777, fs.lstatSync(entry).mode & 0o777]).toEqual([0o700, 0o600])
})

test('a folder that cannot be made does not fail a build', async () => {
  const { root, write } = openFolder()
  write('file', '')
  const isMade = asking(join(root, 'file/cache'))
  expect([await isMade('one'), await isMade('one')]).toEqual([true, true])
})

test('beyond 256 MiB the modules that were used longest ago are deleted, and no other file', async () => {
  const { cacheFolder, entries, write } = openFolder()
  const isMade = asking(cacheFolder)
  await isMade('used')
  fs.utimesSync(entries()[0] ?? '', 0, 0)
  const large = ['a', 'b'].map((digit) => `${digit.repeat(64)}.build`)
  for (const [index, name] of ['notes', ...large].entries()) {
    write(`cache/${name}`, '')
    fs.truncateSync(join(cacheFolder, name), 200 << 20)
    fs.utimesSync(join(cacheFolder, name), index + 1, index + 1)
  }
  await isMade('used')
  await isMade('new')
  expect(['notes', ...large].map((name) => fs.existsSync(join(cacheFolder, name)))).toEqual([true, false, true])
  expect(await isMade('used')).toBe(false)
})
