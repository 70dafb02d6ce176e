// Builds the addons that the tarball of @dwcp/native-rdma holds, with Debian's compilers. They have their own copy of the C++ library, and
// open all other libraries at their first use, so a host needs only glibc.
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { capture, root, toolEnv } from '../workspace.mjs'

/** The prefix of the compiler's tools, by Node's name of the processor. */
const TOOLS = { x64: 'x86_64-linux-gnu', arm64: 'aarch64-linux-gnu' }
/** The README of the package promises this version. Debian 12, Ubuntu 22.04, RHEL 9 and Amazon Linux 2023 have it. */
const NEWEST_GLIBC_MINOR = 34
const source = join(root, 'packages', 'native-rdma')

/** Builds an addon for each processor, and returns a folder that has them as node-gyp-build expects. */
export function prebuild() {
  if (!existsSync('/usr/include/rdma/fabric.h')) throw new Error('the addons would lack RDMA: apt-get install libfabric-dev')
  // Inside the package, where binding.gyp finds node-addon-api.
  const cache = join(source, 'node_modules', '.cache')
  const prebuilds = join(cache, 'prebuilds')
  rmSync(prebuilds, { recursive: true, force: true })
  for (const [arch, tools] of Object.entries(TOOLS)) {
    console.log(`prebuild: linux-${arch}`)
    const addon = join(prebuilds, `linux-${arch}`, 'node.napi.glibc.node')
    mkdirSync(join(addon, '..'), { recursive: true })
    capture(`${tools}-strip`, ['--strip-unneeded', '-o', addon, compile(join(cache, `addon-${arch}`), arch, tools)])
    const needed = [...capture(`${tools}-objdump`, ['-p', addon]).matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor))
    if (Math.max(...needed) > NEWEST_GLIBC_MINOR) throw new Error(`${addon} needs glibc 2.${Math.max(...needed)}: build it on Debian 12`)
  }
  return prebuilds
}

/** Compiles a copy of the sources, so that the addon of the checkout stays. With their times, make compiles only what has changed. */
function compile(cwd, arch, tools) {
  for (const name of ['binding.gyp', 'native']) cpSync(join(source, name), join(cwd, name), { recursive: true, preserveTimestamps: true })
  const gyp = createRequire(join(source, 'package.json')).resolve('node-gyp/bin/node-gyp.js')
  const options = [`--arch=${arch}`, `--nodedir=${resolve(process.execPath, '../..')}`, '--jobs=max', '--loglevel=warn']
  const env = { ...toolEnv, CXX: `${tools}-g++`, LDFLAGS: '-static-libstdc++ -Wl,--exclude-libs,ALL,--gc-sections' }
  capture(process.execPath, [gyp, 'configure', 'build', ...options], { cwd, env })
  return join(cwd, 'build', 'Release', 'dwcp_native.node')
}
