// Runs before this package is packed: puts the addon that was built here where node-gyp-build looks for one of this kind of host.
import { copyFileSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { constants } from 'node:os'
import { join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '..')
const built = join(root, 'build/Release/dwcp_native.node')
const folder = join(root, 'prebuilds', `${process.platform}-${process.arch}`)
const libc = process.platform === 'linux' ? `.${'RTLD_DEEPBIND' in constants.dlopen ? 'glibc' : 'musl'}` : ''
const packed = join(folder, `node.napi${libc}.node`)

if (existsSync(built)) {
  mkdirSync(folder, { recursive: true })
  // By renaming: the package may be packed twice at the same time.
  copyFileSync(built, `${packed}.${process.pid}`)
  renameSync(`${packed}.${process.pid}`, packed)
} else rmSync(packed, { force: true })
