import { mkdir, mkdtemp, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { runInNewContext } from 'node:vm'
import { expect, onTestFinished, test } from 'vitest'
import { bundle } from '../src/builder/bundle.ts'

const TAG = '<script type="module" src="./page.ts"></script>'

/** Bundles a class that imports index.html, and gives that page as the class has it. */
async function bundled(files: Readonly<Record<string, string>>, read: string[] = []): Promise<{ page: string; source: string }> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'dwcp pages ')))
  onTestFinished(() => rm(folder, { recursive: true }))
  for (const [name, text] of Object.entries({ 'main.ts': `export { default } from './index.html'`, 'index.html': TAG, ...files })) {
    await mkdir(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), text)
  }
  const { code, source } = await bundle(join(folder, 'main.ts'), (path) => read.push(relative(folder, path)))
  let page = ''
  runInNewContext(code, { $dwcp: { serve: (exported: { default: string }) => (page = exported.default) } })
  return { page, source }
}

test('the source of a script is bundled into its element, and other scripts stay as they are', async () => {
  const others = `<!-- ${TAG} --><script src="a.js"></script><script src="/a.ts"></script><script src="https://a.example/a.ts"></script>
<script data-src="a.ts">'<script src="a.ts">'</script>`
  const { page } = await bundled({
    'index.html': `${others}${TAG}<SCRIPT title="a > b" SRC=page.ts></SCRIPT >end`,
    'page.ts': `import { a } from './a'\nconst b: string = a\nalert(b)`,
    'a.ts': `export const a = 'a'`,
  })
  const script = 'var a="a";var b=a;alert(b);\n'
  expect(page).toBe(`${others}<script type="module">${script}</script><script title="a > b">${script}</script>end`)
})

test('no text in a script ends its element', async () => {
  const text = '<!-- <script> </script> $& $1'
  const { page } = await bundled({ 'page.ts': `globalThis.text = ${JSON.stringify(text)}` })
  const script = page.slice('<script type="module">'.length, -'</script>'.length)
  expect(script).not.toMatch(/<!--|<\/script/)
  expect(runInNewContext(script)).toBe(text)
})

test('the files of a script count as source, but not the client of DWCP', async () => {
  const sourceOf = async (own: string, client: string): Promise<string> => {
    const files = { 'page.ts': `import '@dwcp/a'\nimport './own'`, 'own.ts': own, 'node_modules/@dwcp/a/index.js': client }
    return (await bundled(files)).source
  }
  const first = await sourceOf('alert(1)', 'alert(1)')
  expect(await sourceOf('alert(1)', 'alert(2)')).toBe(first)
  expect(await sourceOf('alert(2)', 'alert(1)')).not.toBe(first)
})

test.each([
  ['a missing script', { 'index.html': `\n ${TAG}` }, /^index\.html:2:2: there is no file "\.\/page\.ts"/],
  ['a syntax error', { 'page.ts': '\nalert(;' }, /^page\.ts:2:7: Unexpected/],
  ['a missing package', { 'page.ts': `import 'left-pad'` }, /^page\.ts:1:8: the package "left-pad" is not installed/],
  ['a module of Node', { 'page.ts': `import 'node:fs'` }, /^page\.ts:1:8: a page runs in a browser/],
])('%s is refused with its line', async (_, files, message) => {
  await expect(bundled(files)).rejects.toThrow(message)
})

test('a build that fails has told which files it has read', async () => {
  const read: string[] = []
  await expect(bundled({ 'page.ts': `import './a'`, 'a.ts': '(' }, read)).rejects.toThrow('a.ts:1')
  expect(read.toSorted()).toEqual(['a.ts', 'index.html', 'main.ts', 'page.ts'])
})
