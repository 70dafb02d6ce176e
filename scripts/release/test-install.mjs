// `npm run test:install`: packs the checkout as a release, and installs it as strangers do.
// `-- registry` or `-- url` chooses one way, and `-- pnpm` checks the refusal of pnpm.
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { packAll } from '../pack.mjs'
import { root } from '../workspace.mjs'
import { prebuild } from './prebuild.mjs'
import { tryPnpm, tryRegistry, tryUrl } from './try-install.mjs'

const [way] = process.argv.slice(2)
if (![undefined, 'registry', 'url', 'pnpm'].includes(way))
  throw new Error(`${way}: give registry, url or pnpm, or nothing for the first two`)
const takes = (one) => way === undefined || way === one
if (takes('registry')) {
  const folder = join(root, 'build', 'tarballs')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  packAll(folder, prebuild())
  await tryRegistry(folder)
}
if (takes('url')) await tryUrl()
if (way === 'pnpm') await tryPnpm()
