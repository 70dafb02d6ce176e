// `npm run test:install`: packs the checkout as a release, and installs it as strangers do. `-- registry` or `-- url` chooses one way.
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { packAll } from '../pack.mjs'
import { root } from '../workspace.mjs'
import { prebuild } from './prebuild.mjs'
import { tryRegistry, tryUrl } from './try-install.mjs'

const [way] = process.argv.slice(2)
if (![undefined, 'registry', 'url'].includes(way)) throw new Error(`${way}: give registry or url, or nothing for both`)
if (way !== 'url') {
  const folder = join(root, 'build', 'tarballs')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  packAll(folder, prebuild())
  await tryRegistry(folder)
}
if (way !== 'registry') await tryUrl()
