import { existsSync, statSync } from 'node:fs'
import { mkdir, readdir, realpath, writeFile } from 'node:fs/promises'
import { basename, dirname, join, relative, sep } from 'node:path'
import { readFileLimited } from '@dwcp/base'
import { usageError } from '../../errors.js'
import { packageFolder } from '../../package-folder.js'
import { dependenciesFor, linkPackages } from './dependencies.js'
import { TEMPLATES, type TemplateName } from './templates.js'

const MAX_TEMPLATE_BYTES = 1 << 20
const GIT_SPEC = /^(git[+:]|github:|gitlab:|bitbucket:)/
const COMPILER_OPTIONS = {
  target: 'es2023',
  module: 'preserve',
  strict: true,
  noEmit: true,
  allowImportingTsExtensions: true,
  skipLibCheck: true,
}

/**
 * Writes a project into a directory. It gives the names of its files, and the command of `npm run dev`.
 *
 * @throws `ERR_CLI_USAGE` if one of the files exists. Nothing is written then.
 */
export async function writeProject(given: string, template: TemplateName): Promise<{ files: string[]; command: string }> {
  const { main, flags, env } = TEMPLATES[template]
  const command = `dwcp dev ${main}.ts --http 8080 ${flags}`
  const files = new Map<string, string | Uint8Array>([
    ...(await sourcesOf(template)),
    ['.env', env],
    ['.gitignore', 'node_modules\n.env\n'],
    // A class and a page have different globals.
    ['tsconfig.json', tsconfig({ lib: ['es2023'], types: ['@dwcp/core/globals'] }, ['*.ts'])],
    ['page/tsconfig.json', tsconfig({ lib: ['es2023', 'dom', 'dom.iterable'], types: [] }, ['*.ts'])],
  ])
  const names = [...files.keys(), 'package.json'].toSorted()
  if (given === '' || statSync(given, { throwIfNoEntry: false })?.isDirectory() === false)
    throw usageError(`"${given}" is no directory: name a new one, such as ${template}`)
  const taken = [...new Set(names.map((name) => name.replace(/\/.*/, '')))].filter((name) => existsSync(join(given, name)))
  if (taken.length > 0) throw usageError(`${given} has ${taken.join(', ')} already: name a new directory, such as ${join(given, template)}`)
  await mkdir(given, { recursive: true })
  const directory = await realpath(given)
  const dependencies = await dependenciesFor(directory)
  // npm 12 installs nothing from a git URL without this.
  if (Object.values(dependencies).some((spec) => GIT_SPEC.test(spec)) && !existsSync(join(directory, '.npmrc')))
    files.set('.npmrc', 'allow-git=root\n')
  const manifest = {
    name:
      basename(directory)
        .toLowerCase()
        .match(/[a-z\d]+/g)
        ?.join('-') ?? template,
    private: true,
    type: 'module',
    scripts: { dev: command, test: 'node --test', check: 'tsc && tsc -p page' },
    dependencies,
    devDependencies: { typescript: '^6.0.3' },
  }
  files.set('package.json', json(manifest))
  for (const [name, content] of files) {
    await mkdir(dirname(join(directory, name)), { recursive: true })
    await writeFile(join(directory, name), content, { flag: 'wx' })
  }
  await linkPackages(directory)
  return { files: [...files.keys()].toSorted(), command }
}

async function sourcesOf(template: TemplateName): Promise<(readonly [name: string, content: Uint8Array])[]> {
  const folder = join(packageFolder(), 'dist', 'templates', template)
  const entries = await readdir(folder, { recursive: true, withFileTypes: true })
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
  return Promise.all(
    paths.map(async (path) => [relative(folder, path).replaceAll(sep, '/'), await readFileLimited(path, { maxBytes: MAX_TEMPLATE_BYTES })]),
  )
}

const json = (value: object): string => `${JSON.stringify(value, undefined, 2)}\n`

const tsconfig = (options: object, include: readonly string[]): string =>
  json({ compilerOptions: { ...COMPILER_OPTIONS, ...options }, include })
