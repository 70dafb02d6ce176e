// Makes the tarballs that are published. `pnpm pack` chooses the files and writes real versions where the workspace says `workspace:^`.
// What all packages have in common is then added to each manifest, so that the repository says it once.
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { commitOf } from './build.mjs'
import { capture, publishable, readJson, removeSourceMaps, root } from './workspace.mjs'

/** The condition by which the tests read a sibling from its source, which no tarball holds. */
const SOURCE = '@dwcp/source'

/**
 * Packs every published package into a folder.
 *
 * @param {string} destination an empty folder
 * @param {string} [prebuilds] a folder of addons, which take the place of the one that this checkout has built
 */
export function packAll(destination, prebuilds) {
  const commit = commitOf(root)
  return publishable().map(({ name, folder, directory, manifest }) => {
    capture('pnpm', ['pack', '--pack-destination', destination], { cwd: directory })
    const tarball = join(destination, `${name.replace('@', '').replace('/', '-')}-${manifest.version}.tgz`)
    const unpacked = mkdtempSync(join(destination, 'unpacked-'))
    capture('tar', ['-xzf', tarball, '-C', unpacked])
    const path = join(unpacked, 'package', 'package.json')
    writeFileSync(path, `${JSON.stringify({ ...publishedManifest(readJson(path), folder), gitHead: commit }, undefined, 2)}\n`)
    if (prebuilds !== undefined && name === '@dwcp/native-rdma') {
      rmSync(join(unpacked, 'package', 'prebuilds'), { recursive: true, force: true })
      cpSync(prebuilds, join(unpacked, 'package', 'prebuilds'), { recursive: true })
    }
    removeSourceMaps(join(unpacked, 'package'))
    removeInnerDeclarations(join(unpacked, 'package'), manifest.exports, join(directory, 'src'))
    capture('tar', ['-czf', tarball, '-C', unpacked, 'package'])
    rmSync(unpacked, { recursive: true })
    return { name, directory, manifest, tarball }
  })
}

/** The compiler writes declarations for each source. No application can reach those that no entry imports, and they are thousands. */
function removeInnerDeclarations(folder, exports, sources) {
  const reached = new Set([...JSON.stringify(exports).matchAll(/"([^"]+\.d\.c?ts)"/g)].map(([, path]) => join(folder, path)))
  for (const file of reached)
    for (const [, stem, kind] of readFileSync(file, 'utf8').matchAll(/['"](\.\.?\/[^'"]+?)\.(?:d\.)?(c?)[jt]s['"]/g)) {
      const imported = join(dirname(file), `${stem}.d.${kind}ts`)
      if (existsSync(imported)) reached.add(imported)
    }
  const dist = join(folder, 'dist')
  // What a folder holds comes before the folder, which may then be empty.
  for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' }).sort().toReversed()) {
    const path = join(dist, name)
    // The declarations in a template have no source, and stay.
    const isInner = /\.d\.c?ts$/.test(name) && !reached.has(path) && existsSync(join(sources, name.replace(/\.d\.c?ts$/, '.ts')))
    const isUnused = statSync(path).isDirectory() ? readdirSync(path).length === 0 : isInner
    if (isUnused) rmSync(path, { recursive: true })
  }
}

/**
 * Returns a manifest as it is published. Its addresses follow from `homepage` in the root's package.json.
 *
 * @param {Record<string, any>} manifest
 * @param {string} folder of the package, under packages/
 */
function publishedManifest(manifest, folder) {
  const { homepage } = readJson(join(root, 'package.json'))
  return {
    ...manifest,
    devDependencies: undefined,
    exports: JSON.parse(JSON.stringify(manifest.exports, (key, value) => (key === SOURCE ? undefined : value))),
    homepage,
    bugs: { url: `${homepage}/issues` },
    repository: { type: 'git', url: `git+${homepage}.git`, directory: `packages/${folder}` },
    publishConfig: { access: 'public' },
  }
}
