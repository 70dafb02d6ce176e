// Builds the addon against the headers beside the running node where it ships them, so that nothing is downloaded.
// Without a compiler it says so and succeeds: every capability has a JavaScript path.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '..')
const isInClone = existsSync(join(root, 'src'))
const addon = join(root, 'build/Release/dwcp_native.node')
const stamp = join(root, 'build/Release/dwcp_native.stamp')

function goWithout(reason) {
  const again = isInClone ? 'build again' : 'npm rebuild @dwcp/native-rdma'
  const tools = { linux: 'on Debian: apt-get install build-essential python3', darwin: 'on macOS: xcode-select --install' }[
    process.platform
  ]
  const remedy = tools === undefined ? '' : `; for the addon ${tools}, then ${again}`
  console.warn(`@dwcp/native-rdma: no native addon: ${reason}. JavaScript serves, slower${remedy}`)
  process.exit(0)
}

/** In a clone it is installed; elsewhere npm and pnpm bring their own. */
function locateGyp() {
  try {
    return createRequire(import.meta.url).resolve('node-gyp/bin/node-gyp.js')
  } catch {
    return process.env.npm_config_node_gyp ?? goWithout('node-gyp is not installed')
  }
}

function runs(command) {
  return spawnSync(command, ['--version'], { stdio: 'ignore' }).status === 0
}

// Everything that the binary depends on; the addon is ABI-stable, so the version of node is no part of it.
const hash = createHash('sha256').update(`${process.platform} ${process.arch}`)
const sources = Array.from(readdirSync(join(root, 'native'), { recursive: true }), (file) => `native/${file}`)
for (const name of ['binding.gyp', ...sources].map(String).sort()) {
  if (/\.(gyp|cc|h)$/.test(name)) hash.update(name).update(readFileSync(join(root, name)))
}
const fingerprint = hash.digest('hex')

function isUpToDate() {
  return existsSync(addon) && existsSync(stamp) && readFileSync(stamp, 'utf8') === fingerprint
}

// One build at a time: two in one folder delete each other's files.
function lock() {
  const file = join(root, 'node_modules/.dwcp-native.lock')
  mkdirSync(dirname(file), { recursive: true })
  for (let waitedMs = 0; waitedMs < 300_000; waitedMs += 200) {
    try {
      writeFileSync(file, String(process.pid), { flag: 'wx' })
      process.on('exit', () => rmSync(file, { force: true }))
      return
    } catch (error) {
      if (error.code !== 'EEXIST') throw error
      if (isUpToDate()) process.exit(0)
      if (!isRunning(file)) rmSync(file, { force: true })
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
    }
  }
  throw new Error(`another build has held ${file} for 5 minutes`)
}

function isRunning(file) {
  try {
    // Empty for a moment while its owner writes it: counts as running.
    const pid = Number(readFileSync(file, 'utf8'))
    return pid === 0 || process.kill(pid, 0)
  } catch {
    return false
  }
}

if (isUpToDate()) process.exit(0)

if (process.platform === 'win32') goWithout('only the published package has one for Windows')
// Without these tools, macOS has stand-ins for the compiler that open a window and offer an installation.
if (process.platform === 'darwin' && spawnSync('xcode-select', ['-p'], { stdio: 'ignore' }).status !== 0) goWithout('no Command Line Tools')
if (!runs(process.env.CXX ?? 'c++') && !runs('g++')) goWithout('no C++ compiler')
if (!runs('make')) goWithout('no make')
if (!runs(process.env.PYTHON ?? 'python3')) goWithout('no python3, which node-gyp needs')

lock()
if (isUpToDate()) process.exit(0)
const prefix = resolve(process.execPath, '../..')
const hasHeaders = existsSync(join(prefix, 'include/node/node_api.h'))
const env = { ...process.env, ...(hasHeaders && { npm_config_nodedir: prefix }) }
// A Node that shares its libuv, as that of conda-forge does, does not have uv.h among its own headers.
if (hasHeaders && !existsSync(join(prefix, 'include/node/uv.h')))
  env.CXXFLAGS = `${env.CXXFLAGS ?? ''} -idirafter ${JSON.stringify(join(prefix, 'include'))}`
const command = [locateGyp(), 'rebuild', '--loglevel=warn', '--jobs=max', ...(hasHeaders ? [`--nodedir=${prefix}`] : [])]
const { status } = spawnSync(process.execPath, command, { cwd: root, env, stdio: ['ignore', 'ignore', isInClone ? 'inherit' : 'ignore'] })
if (status !== 0) {
  // In a clone on Linux, with every tool present, a failure is a defect, unless node-gyp only lacked headers that it could not fetch.
  if (!isInClone || !hasHeaders || process.platform !== 'linux')
    goWithout(`node-gyp failed${hasHeaders ? '' : ', and there are no headers beside this node'}`)
  process.exit(status ?? 1)
}
writeFileSync(stamp, fingerprint)
