// Builds the addons for macOS and Windows on Linux, with Zig, which has the headers of both. So one job makes all files of a release. The
// release workflow then tries them on real systems.
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { condaTool } from '../confined.mjs'
import { capture, readJson, root } from '../workspace.mjs'

/** Zig's name of each host, by that of node-gyp-build. */
const TARGETS = { 'darwin-arm64': 'aarch64-macos.11.0', 'darwin-x64': 'x86_64-macos.11.0', 'win32-x64': 'x86_64-windows-gnu' }
export const OTHER_SYSTEMS = Object.keys(TARGETS)
/** The sources that need nothing of POSIX but threads. */
const FOR_WINDOWS = /\/(binding\/(addon|job)|(compression|delta|hash)\/\w+|system\/(allocate|library|scratch|threads))\.cc$/
const source = join(root, 'packages', 'native-rdma')
const nodeHeaders = resolve(process.execPath, '../../include/node')

/** Returns the path of Zig, which is installed at its first use. */
export const zig = () => join(condaTool('zig', ['zig=0.15.2']), 'zig')

/**
 * Builds one addon into a folder of addons.
 *
 * @param {string} host one of {@link OTHER_SYSTEMS}
 * @param {string} prebuilds
 */
export function crossBuild(host, prebuilds) {
  console.log(`prebuild: ${host}`)
  const [{ sources, defines, cflags_cc: flags }] = readJson(join(source, 'binding.gyp')).targets
  const isWindows = host.startsWith('win32')
  const api = dirname(createRequire(join(source, 'package.json')).resolve('node-addon-api'))
  // Zig leaves further files beside what it has linked.
  const work = mkdtempSync(join(tmpdir(), 'dwcp-addon-'))
  try {
    const compile = ['-target', TARGETS[host], ...flags, '-fno-exceptions', '-fno-rtti', `-I${nodeHeaders}`, `-I${api}`]
    const defined = [...defines, 'BUILDING_NODE_EXTENSION', 'NODE_GYP_MODULE_NAME=dwcp_native'].map((one) => `-D${one}`)
    const files = [...sources.filter((file) => !isWindows || FOR_WINDOWS.test(file)), 'native/system/cpu_model.cc']
    const link = [
      '-shared',
      '-s',
      '-o',
      join(work, 'addon.node'),
      ...(isWindows ? [importsOfNode(work)] : ['-undefined', 'dynamic_lookup']),
    ]
    capture(zig(), ['c++', ...compile, ...defined, ...files, ...link], { cwd: source })
    mkdirSync(join(prebuilds, host), { recursive: true })
    copyFileSync(join(work, 'addon.node'), join(prebuilds, host, 'node.napi.node'))
  } finally {
    rmSync(work, { recursive: true })
  }
}

/** Makes the library by which Windows finds the functions of Node-API in node.exe. Their names are taken from the headers. */
function importsOfNode(cwd) {
  const headers = ['js_native_api.h', 'node_api.h'].map((name) => readFileSync(join(nodeHeaders, name), 'utf8')).join('')
  const names = new Set(headers.match(/\b(napi|node_api)_\w+(?=\()/g))
  writeFileSync(join(cwd, 'node.def'), ['NAME node.exe', 'EXPORTS', ...names, ''].join('\n'))
  capture(zig(), ['dlltool', '-m', 'i386:x86-64', '-d', 'node.def', '-l', 'node.lib'], { cwd })
  return join(cwd, 'node.lib')
}
