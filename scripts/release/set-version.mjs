// npm runs this in `npm version 3.0.1 --no-git-tag-version`: it gives the root's new version to all packages, and to the files that
// deploy them.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packages, readJson, root } from '../workspace.mjs'

const DEPLOYING = ['deploy/aws/variables.tf', 'deploy/chart/Chart.yaml']
const VERSION = /(?<=^version: |^appVersion: |@dwcp\/cli@)\d[\w.-]*/gm

const { version } = readJson(join(root, 'package.json'))
for (const { directory, manifest } of packages())
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify({ ...manifest, version }, undefined, 2)}\n`)
for (const file of DEPLOYING.map((path) => join(root, path))) writeFileSync(file, readFileSync(file, 'utf8').replaceAll(VERSION, version))
