// Builds the image dwcp:<version> from this checkout, with the first of docker, podman and buildah that is installed. Arguments go to that
// builder, such as `--tag registry.example/dwcp:3.0.0` or `--build-arg BASE=…`. With `--context-only` it only fills deploy/image/dist.
import { spawnSync } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { capture, readJson, root, show } from './workspace.mjs'

const context = join(root, 'deploy', 'image')
const dist = join(context, 'dist')
const given = process.argv.slice(2)

if (process.platform !== 'linux') throw new Error('the image gets the native code of this machine, so it must be built on Linux')
rmSync(dist, { recursive: true, force: true })
capture('pnpm', ['--filter', '@dwcp/cli', 'deploy', '--prod', '--prefer-offline', '--ignore-scripts', dist])
// The package's list of files leaves out what was compiled here.
const addon = join('native-rdma', 'build', 'Release', 'dwcp_native.node')
cpSync(join(root, 'packages', addon), join(dist, 'node_modules', '@dwcp', addon))
mkdirSync(join(dist, 'bin'))
symlinkSync('../dist/main.js', join(dist, 'bin', 'dwcp'))
chmodSync(join(dist, 'dist', 'main.js'), 0o755)

if (!given.includes('--context-only')) {
  const builder = ['docker', 'podman', 'buildah'].find((name) => spawnSync(name, ['--version']).status === 0)
  if (builder === undefined) throw new Error('install docker, podman or buildah')
  process.exit(show(builder, ['build', '--tag', `dwcp:${readJson(join(dist, 'package.json')).version}`, ...given, context]))
}
