// Builds a release beside this checkout, for tests in which both work together.
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { capture, readJson, root } from './workspace.mjs'

export const THIRD_RELEASE = '443ea252'
export const FOURTH_RELEASE = 'f9060e00'
export const FIFTH_RELEASE = 'abbbe3a3'
export const SIXTH_RELEASE = '4089dbed'
export const LAST_RELEASE = 'b400e2ce'

const ADDON = join('packages', 'native-rdma', 'build', 'Release')

/**
 * Returns the folder with the files of a release, which is built once.
 *
 * @param {string} commit
 */
export function releasedBuild(commit) {
  const directory = join(root, 'node_modules', '.cache', `dwcp-released-${commit}`)
  const done = join(directory, 'node_modules', '.built')
  if (existsSync(done)) return directory
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status !== 0)
    throw new Error(`the release ${commit} is not in this clone's history: run git fetch --unshallow`)
  console.log(`building the release ${commit}`)
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  capture('tar', ['-x', '-C', directory], { input: spawnSync('git', ['archive', commit], { cwd: root, maxBuffer: 2 ** 30 }).stdout })
  for (const folder of readdirSync(join(directory, 'packages'))) buildOnlyModules(join(directory, 'packages', folder, 'package.json'))
  // The release's build keeps this addon if the stamp shows that its sources are the same.
  for (const file of ['dwcp_native.node', 'dwcp_native.stamp'].map((name) => join(ADDON, name)))
    if (existsSync(join(root, file))) cpSync(join(root, file), join(directory, file))
  capture('pnpm', ['install', '--frozen-lockfile', '--prefer-offline', '--ignore-scripts'], { cwd: directory })
  capture('pnpm', ['--filter', '@dwcp/cli...', 'run', 'build'], { cwd: directory })
  writeFileSync(done, '')
  return directory
}

/** Takes CommonJS and the declarations out of a package's build, since no test runs them. */
function buildOnlyModules(file) {
  const manifest = readJson(file)
  const build = manifest.scripts?.build?.replace('tsup', 'tsup --format esm').replace(/ && node \S+\/dts\.mjs/, '')
  writeFileSync(file, JSON.stringify({ ...manifest, scripts: { ...manifest.scripts, build } }))
}
