// Installs a release as strangers do, outside the checkout: from a registry on loopback without a compiler, and by the URL of the
// repository. Other packages come from the registry that npm is set to.
import { deepStrictEqual, notDeepStrictEqual, strictEqual, throws } from 'node:assert'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { buildAndCallRoom, checkClass, checkImportsOfManual, write } from '../application-checks.mjs'
import { capture, readJson, root } from '../workspace.mjs'
import { publish, tarballsOf } from './publish.mjs'
import { armNode, verdaccio } from './tools.mjs'

const LONGEST_START_MS = 60_000
const LONGEST_RUN_MS = 300_000
/** What npm passes to its scripts is not meant for the npm of an application. */
const OF_OUR_NPM = /^npm_(?!config_(registry|cache|nodedir)$)/
const userEnv = Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_OUR_NPM.test(name)))

/** Publishes the tarballs of a folder to Verdaccio, installs them from there, and uses them on x64 and on arm64. */
export function tryRegistry(folder) {
  return inScratch(async (work) => {
    const packages = tarballsOf(folder)
    const { options, server } = await startRegistry(work)
    try {
      strictEqual(publish(folder, options).length, packages.length)
      deepStrictEqual(publish(folder, options), [])
      const env = { ...userEnv, PATH: pathWithoutCompiler(work) }
      const startedMs = performance.now()
      const application = install(work, ['@dwcp/core', '@dwcp/cli', '--cache', join(work, 'empty-cache'), ...options], env)
      const installedMs = performance.now()
      buildAndCallRoom(application, env)
      const [installing, inAll] = [installedMs, performance.now()].map((ms) => ((ms - startedMs) / 1000).toFixed(1))
      console.log(`from the registry: installed in ${installing} s with an empty cache; the first class has answered after ${inAll} s`)
      const results = use(application, `${packages[0].version}+${packages[0].gitHead}`, env)
      checkAddon(application, armNode(), userEnv, { arch: 'arm64', results })
    } finally {
      server.kill()
    }
  })
}

/** Installs the commit that the checkout is at with the line of the README, and uses it. */
export function tryUrl() {
  return inScratch((work) => {
    const commit = capture('git', ['rev-parse', 'HEAD']).trim()
    const application = install(work, wordsOfReadme(commit), userEnv)
    console.log('by the URL: installed')
    use(application, `${readJson(join(root, 'package.json')).version}+${commit.slice(0, 8)}`, userEnv)
    capture(join(application, 'node_modules', '.bin', 'dwcp'), ['init', 'chat'], { cwd: application, env: userEnv })
    strictEqual(readFileSync(join(application, 'chat', '.npmrc'), 'utf8'), 'allow-git=root\n')
  })
}

/** Checks that pnpm, once it is allowed to build, refuses that URL and names the remedy. */
export function tryPnpm() {
  return inScratch((cwd) => {
    write(cwd, 'package.json', JSON.stringify({ name: 'application', private: true }))
    write(cwd, 'pnpm-workspace.yaml', 'dangerouslyAllowAllBuilds: true\n')
    const specifier = wordsOfReadme(capture('git', ['rev-parse', 'HEAD']).trim()).at(-1)
    throws(() => capture('pnpm', ['add', specifier], { cwd, env: userEnv }), /Use npm for that, or a release/)
    console.log('by the URL: pnpm fails with the remedy')
  })
}

function wordsOfReadme(commit) {
  const [, flags, specifier] = /^npm install (.*)"(.*)"$/m.exec(readFileSync(join(root, 'README.md'), 'utf8'))
  return [...flags.split(' ').filter(Boolean), specifier.replace('<URL>', `${pathToFileURL(root).href}#${commit}`)]
}

async function inScratch(act) {
  const work = mkdtempSync(join(tmpdir(), 'dwcp-install-'))
  try {
    await act(work)
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** Resolves to the process, and to the options with which npm uses it for our scope. */
async function startRegistry(work) {
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const address = `127.0.0.1:${probe.address().port}`
  await once(probe.close(), 'close')
  const packages = { '@dwcp/*': { access: '$all', publish: '$all' } }
  const log = { type: 'stdout', level: 'error' }
  write(work, 'config.yaml', JSON.stringify({ storage: 'storage', packages, log, max_body_size: '100mb', web: { enable: false } }))
  const server = spawn(process.execPath, [verdaccio(), '--config', join(work, 'config.yaml'), '--listen', address], { stdio: 'inherit' })
  // npm wants a token even where the registry needs none.
  const options = [`--@dwcp:registry=http://${address}`, `--//${address}/:_authToken=none`]
  for (let waitedMs = 0; waitedMs < LONGEST_START_MS && server.exitCode === null; waitedMs += 200) {
    if ((await fetch(`http://${address}/-/ping`).catch(() => undefined))?.ok) return { options, server }
    await setTimeout(200)
  }
  server.kill()
  throw new Error(`Verdaccio does not answer at ${address}`)
}

function pathWithoutCompiler(work) {
  const folder = join(work, 'bin')
  mkdirSync(folder)
  for (const name of ['node', 'npm', 'sh']) symlinkSync(capture('sh', ['-c', `command -v ${name}`]).trim(), join(folder, name))
  return folder
}

function install(work, words, env) {
  const cwd = join(work, 'application')
  mkdirSync(cwd)
  write(cwd, 'package.json', JSON.stringify({ name: 'application', private: true }))
  capture('npm', ['install', '--no-audit', '--no-fund', '@types/node@20', ...words], { cwd, env })
  return cwd
}

/** Runs the demo, a class, the imports of the manual and the addon. @returns the results of the addon */
function use(application, version, env) {
  const command = join(application, 'node_modules', '.bin', 'dwcp')
  const dwcp = (...words) => capture(command, words, { cwd: application, env, timeout: LONGEST_RUN_MS })
  strictEqual(dwcp('--version').trim(), version)
  dwcp('demo')
  checkClass(application, env)
  console.log(`  dwcp ${version}: the demo, a class in TypeScript and ${checkImportsOfManual(application, env)} imports of the manual work`)
  copyFileSync(join(import.meta.dirname, 'use-addon.mjs'), join(application, 'use-addon.mjs'))
  const { results, inJavaScript } = useAddon(application, [process.execPath], { ...env, DWCP_NATIVE: 'off' })
  notDeepStrictEqual(inJavaScript, [])
  checkAddon(application, [process.execPath], env, { arch: process.arch, results })
  return results
}

function checkAddon(application, node, env, expected) {
  const { parts, ...found } = useAddon(application, node, env)
  deepStrictEqual(found, { ...expected, inJavaScript: [] })
  console.log(`  the addon for ${found.arch} moves a class, and agrees with JavaScript. Native: ${parts.join(', ')}`)
}

function useAddon(application, [command, ...words], env) {
  return JSON.parse(capture(command, [...words, 'use-addon.mjs', 'room.wasm'], { cwd: application, env, timeout: LONGEST_RUN_MS }))
}
