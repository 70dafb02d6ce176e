// Builds the addons that the tarball of @dwcp/native-rdma holds: for glibc with Debian's compilers, and all others with Zig's. They have their
// own copy of the C++ library, and open all other libraries at their first use, so a host needs only its C library.
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { capture, root, toolEnv } from '../workspace.mjs'
import { crossBuild, OTHER_SYSTEMS, zig } from './cross-build.mjs'

/** The compilers' name of each processor, by Node's name. */
const PROCESSORS = { x64: 'x86_64', arm64: 'aarch64' }
/** The README of the package promises this version. Debian 12, Ubuntu 22.04, RHEL 9 and Amazon Linux 2023 have it. */
const NEWEST_GLIBC_MINOR = 34
const source = join(root, 'packages', 'native-rdma')

/** Builds an addon for each system, processor and C library, and returns a folder that has them as node-gyp-build expects. */
export function prebuild() {
  if (!existsSync('/usr/include/rdma/fabric.h')) throw new Error('the addons would lack RDMA: apt-get install libfabric-dev')
  // Inside the package, where binding.gyp finds node-addon-api.
  const cache = join(source, 'node_modules', '.cache')
  const prebuilds = join(cache, 'prebuilds')
  rmSync(prebuilds, { recursive: true, force: true })
  for (const [arch, processor] of Object.entries(PROCESSORS)) {
    const tools = `${processor}-linux-gnu`
    mkdirSync(join(prebuilds, `linux-${arch}`), { recursive: true })
    for (const [libc, compiler] of Object.entries(compilersFor(processor))) {
      console.log(`prebuild: linux-${arch} with ${libc}`)
      const addon = join(prebuilds, `linux-${arch}`, `node.napi.${libc}.node`)
      capture(`${tools}-strip`, ['--strip-unneeded', '-o', addon, compile(join(cache, `addon-${arch}-${libc}`), arch, compiler)])
      const needed = [...capture(`${tools}-objdump`, ['-p', addon]).matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor))
      if (Math.max(...needed) > NEWEST_GLIBC_MINOR) throw new Error(`${addon} needs glibc 2.${Math.max(...needed)}: build it on Debian 12`)
    }
  }
  for (const host of OTHER_SYSTEMS) crossBuild(host, prebuilds)
  return prebuilds
}

/** Returns the variables that make reads, by C library. */
function compilersFor(processor) {
  const gcc = `${processor}-linux-gnu-g++`
  const musl = `${zig()} c++ -target ${processor}-linux-musl`
  // Zig lacks the code behind __builtin_cpu_supports. That of GCC calls no C library.
  const detection = processor === 'x86_64' ? capture(gcc, ['-print-libgcc-file-name']).trim() : ''
  return {
    glibc: { CXX: gcc, LDFLAGS: '-static-libstdc++ -Wl,--exclude-libs,ALL,--gc-sections' },
    musl: { CXX: musl, LDFLAGS: `-O2 -s -Wl,--gc-sections ${detection}` },
  }
}

/** Compiles a copy of the sources, so that the addon of the checkout stays. With their times, make compiles only what has changed. */
function compile(cwd, arch, compiler) {
  for (const name of ['binding.gyp', 'native']) cpSync(join(source, name), join(cwd, name), { recursive: true, preserveTimestamps: true })
  const gyp = createRequire(join(source, 'package.json')).resolve('node-gyp/bin/node-gyp.js')
  const options = [`--arch=${arch}`, `--nodedir=${resolve(process.execPath, '../..')}`, '--jobs=max', '--loglevel=warn']
  capture(process.execPath, [gyp, 'configure', 'build', ...options], { cwd, env: { ...toolEnv, ...compiler } })
  return join(cwd, 'build', 'Release', 'dwcp_native.node')
}
