// Publishes the tarballs of a release to npm with provenance: `node scripts/release/publish.mjs FOLDER`. The release workflow runs it. It
// needs nothing but Node and npm, so no dependency runs in the job that may publish.
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { capture } from '../workspace.mjs'

/**
 * Publishes each tarball after those that it needs, so that a package can be installed as soon as it is seen. What an earlier run has
 * published is passed over, so a run that broke off can be repeated.
 *
 * @param {string} folder
 * @param {readonly string[]} options for npm
 * @returns the names of the packages that this call has published
 */
export function publish(folder, options) {
  const packages = inOrderOfNeed(tarballsOf(folder)).filter((one) => !isPublished(one, options))
  for (const { tarball, version } of packages)
    capture('npm', ['publish', tarball, '--tag', version.includes('-') ? 'next' : 'latest', ...options], { cwd: folder })
  return packages.map(({ name }) => name)
}

/** Returns the manifest of each tarball in a folder, with its path as `tarball`. */
export function tarballsOf(folder) {
  const tarballs = readdirSync(folder).flatMap((name) => (name.endsWith('.tgz') ? [resolve(folder, name)] : []))
  return tarballs.map((tarball) => ({ ...JSON.parse(capture('tar', ['-xzOf', tarball, 'package/package.json'])), tarball }))
}

/** Sorts manifests so that each comes after those that it depends on. */
export function inOrderOfNeed(manifests) {
  const ordered = new Set()
  const add = (manifest) => {
    if (ordered.has(manifest)) return
    for (const needed of manifests.filter(({ name }) => manifest.dependencies?.[name] !== undefined)) add(needed)
    ordered.add(manifest)
  }
  for (const manifest of manifests) add(manifest)
  return [...ordered]
}

function isPublished({ name, version, gitHead }, options) {
  const { status, stdout, stderr } = spawnSync('npm', ['view', `${name}@${version}`, '--json', '--prefer-online', ...options], {
    encoding: 'utf8',
  })
  const known = JSON.parse(stdout || '{}')
  if (status !== 0 && known.error?.code !== 'E404') throw new Error(`the registry does not say whether it has ${name}\n${stderr}`)
  if (known.version !== undefined && known.gitHead !== gitHead)
    throw new Error(`${name}@${version} was published from the commit ${known.gitHead}, and this is ${gitHead}: raise the version`)
  return known.version !== undefined
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const folder = resolve(process.argv[2] ?? '')
  const [{ homepage } = {}] = tarballsOf(folder)
  // npm refuses provenance from another repository than the one that a package names.
  const repository = `${process.env['GITHUB_SERVER_URL']}/${process.env['GITHUB_REPOSITORY']}`
  if (homepage !== repository) {
    console.error(`publish: only the release workflow of ${homepage} may publish these tarballs; "homepage" in package.json names it`)
    process.exit(1)
  }
  for (const name of publish(folder, ['--provenance'])) console.log(`publish: ${name}`)
}
