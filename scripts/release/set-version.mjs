// npm runs this in `npm version 3.0.1 --no-git-tag-version`: it gives the root's new version to all packages.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packages, readJson, root } from '../workspace.mjs'

const { version } = readJson(join(root, 'package.json'))
for (const { directory, manifest } of packages())
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify({ ...manifest, version }, undefined, 2)}\n`)
