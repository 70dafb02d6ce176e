// Gives a new project the DWCP that is running, whether that came from a registry, tarballs, a git URL or a clone.
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { isRecord, linkCommand, linkDirectory, readFileLimited } from '@dwcp/base'
import { packageFolder } from '../../package-folder.js'

/** What a project imports or runs. */
const NEEDED = ['@dwcp/cli', '@dwcp/core', '@dwcp/gateway', '@dwcp/program']
const MAX_MANIFEST_BYTES = 16 << 20

/** The `dependencies` of a project in `directory`, with which `npm install` gets the same DWCP again. */
export async function dependenciesFor(directory: string): Promise<Record<string, string>> {
  const fileFrom = (path: string): string => `file:${relative(directory, path).replaceAll(sep, '/')}`
  const [application = '', inside] = packageFolder().split(`${sep}node_modules${sep}`)
  const declared = inside === undefined ? [] : await declaredIn(application)
  // A clone and a global installation have no manifest that says where they came from.
  if (declared.length === 0) return Object.fromEntries(NEEDED.map((name) => [name, fileFrom(folderOf(name))]))
  const range = declared.find(([, spec]) => /^[~^]?\d/.test(spec))?.[1]
  return Object.fromEntries([
    ...(range === undefined ? [] : NEEDED.map((name) => [name, range])),
    ...declared.map(([name, spec]) => [name, spec.startsWith('file:') ? fileFrom(resolve(application, spec.slice('file:'.length))) : spec]),
  ])
}

/** Links the packages that the project would not find in a folder above it, so that it runs before any `npm install`. */
export async function linkPackages(directory: string): Promise<void> {
  const modules = join(directory, 'node_modules')
  const link = async (make: typeof linkDirectory, target: string, path: string): Promise<void> => {
    await mkdir(dirname(path), { recursive: true })
    await make(target, path)
  }
  const isFound = (name: string, folder = directory): boolean =>
    existsSync(join(folder, 'node_modules', name)) || (dirname(folder) !== folder && isFound(name, dirname(folder)))
  for (const name of NEEDED) if (!isFound(name)) await link(linkDirectory, folderOf(name), join(modules, name))
  if (!isFound('.bin/dwcp')) await link(linkCommand, join(packageFolder(), 'dist', 'main.js'), join(modules, '.bin', 'dwcp'))
}

function folderOf(name: string): string {
  return dirname(createRequire(join(packageFolder(), 'package.json')).resolve(`${name}/package.json`))
}

/** The packages of DWCP in the manifest of the application that has installed it. */
async function declaredIn(application: string): Promise<(readonly [name: string, spec: string])[]> {
  const path = join(application, 'package.json')
  if (!existsSync(path)) return []
  const manifest: unknown = JSON.parse(new TextDecoder().decode(await readFileLimited(path, { maxBytes: MAX_MANIFEST_BYTES })))
  return (isRecord(manifest) ? [manifest['dependencies'], manifest['devDependencies']] : [])
    .flatMap((list) => (isRecord(list) ? Object.entries(list) : []))
    .flatMap(([name, spec]) => (/^(@dwcp\/|dwcp$)/.test(name) && typeof spec === 'string' ? [[name, spec] as const] : []))
}
