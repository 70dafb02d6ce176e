// `npm run release`: makes all files of a release in build/release, and tries them. It publishes only to a registry on loopback: the release
// workflow runs it, and then tags and publishes what it has made.
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packAll } from '../pack.mjs'
import { capture, readJson, root, show } from '../workspace.mjs'
import { billOfMaterials } from './bill-of-materials.mjs'
import { releaseNotes } from './notes.mjs'
import { prebuild } from './prebuild.mjs'
import { tryRegistry, tryUrl } from './try-install.mjs'

const { homepage, version } = readJson(join(root, 'package.json'))
const folder = join(root, 'build', 'release')
const git = (...words) => capture('git', words).trim()

if (git('status', '--porcelain') !== '') fail('the checkout has changes: a release is made of a commit')
if (git('tag', '--list', `v${version}`, '--no-contains', 'HEAD') !== '') fail(`v${version} is an earlier commit: raise the version`)
const notes = releaseNotes(readFileSync(join(root, 'CHANGELOG.md'), 'utf8'), version, homepage)
if (notes === undefined) fail(`CHANGELOG.md has no section "## ${version}"`)

rmSync(folder, { recursive: true, force: true })
mkdirSync(folder, { recursive: true })
packAll(folder, prebuild())
writeFileSync(join(folder, `dwcp-${version}.cdx.json`), JSON.stringify(billOfMaterials(), undefined, 2))
if (show(process.execPath, [join(root, 'scripts', 'reference.mjs')]) !== 0) fail('the reference could not be made')
capture('tar', ['-czf', join(folder, `dwcp-${version}-reference.tar.gz`), '-C', join(root, 'build'), 'reference'])
await tryRegistry(folder)
await tryUrl()
// These come last, so that only a release that has passed has them.
const sums = readdirSync(folder).map(
  (name) =>
    `${createHash('sha256')
      .update(readFileSync(join(folder, name)))
      .digest('hex')}  ${name}\n`,
)
writeFileSync(join(folder, 'SHA256SUMS'), sums.join(''))
writeFileSync(join(folder, 'notes.md'), notes)
console.log(`release: ${version} is ready in build/release. Nothing was published.`)

function fail(reason) {
  console.error(`release: ${reason}`)
  process.exit(1)
}
