import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Finds the folder of the package `name` from the URL of one of its modules, in `src/` or in `dist/`. */
export function packageFolder(moduleUrl: string, name: string): string | undefined {
  // Bounded by how deep the folder is.
  for (let folder = dirname(fileURLToPath(moduleUrl)); ; folder = dirname(folder)) {
    const manifest = join(folder, 'package.json')
    if (existsSync(manifest) && JSON.parse(readFileSync(manifest, 'utf8')).name === name) return folder
    if (folder === dirname(folder)) return undefined
  }
}

/**
 * Returns the version of the package in `folder`, with the commit that it was built from if the build has recorded one: `3.0.0+1a2b3c4d`.
 * `scripts/build.mjs` records it.
 */
export function versionOfBuild(folder: string): string {
  const { version }: { readonly version: string } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const commit = join(folder, 'dist', 'commit')
  return existsSync(commit) ? `${version}+${readFileSync(commit, 'utf8')}` : version
}
