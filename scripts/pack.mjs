// Makes the tarballs that are published. `pnpm pack` chooses the files and writes real versions where the workspace says `workspace:^`.
// What all packages have in common is then added to each manifest, so that the repository says it once.
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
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
    capture('tar', ['-czf', tarball, '-C', unpacked, 'package'])
    rmSync(unpacked, { recursive: true })
    return { name, directory, manifest, tarball }
  })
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
