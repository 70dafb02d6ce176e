// Packs every published package, installs the tarballs into an empty application with npm, offline, and uses them there as strangers do:
// import, require, a TypeScript NodeNext program that is checked with its libraries, the commands, the examples. Then it does the same with
// the package that npm makes of this repository when it is installed by its URL.
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { callRoom, checkClass, checkImportsOfManual, checkProjects, runExamples, typecheck, write } from './application-checks.mjs'
import { layOut } from './lay-out.mjs'
import { packAll } from './pack.mjs'
import { thirdPartyOverrides } from './third-party.mjs'
import { capture, root } from './workspace.mjs'

/** Automerge takes 38 MB of that. */
const CORE_BYTES_MAX = 95e6

const work = mkdtempSync(join(tmpdir(), 'dwcp-pack-'))
try {
  const packed = packInto('ours', packAll)
  const foreign = packInto('theirs', thirdPartyOverrides)
  const application = install('application', Object.fromEntries(packed.map(({ name, tarball }) => [name, `file:${tarball}`])), foreign)
  const entries = packed.flatMap(({ name, manifest }) => entriesOf(name, manifest))
  checkModules(application, entries)
  checkTypes(application, entries)
  checkCommands(application, packed)
  checkAddon(application)
  checkImportsOfManual(application)
  runExamples(application)
  checkProjects(application, ['chat', 'board'])
  checkCoreAlone(packed, foreign, checkClass(application))
  checkRepository(entries, foreign)
  console.log(`check:pack: ${packed.length} packages, ${entries.length} entries: installed offline, imported, required and typechecked`)
} finally {
  rmSync(work, { recursive: true, force: true })
}

function packInto(folder, pack) {
  const destination = join(work, folder)
  mkdirSync(destination)
  return pack(destination)
}

/** Makes an application that depends on our tarballs. Every foreign dependency is taken from what the workspace has installed. */
function install(folder, ours, foreign) {
  const application = join(work, folder)
  mkdirSync(application)
  const { '@types/node': nodeTypes, ...overrides } = foreign
  const dependencies = { ...ours, '@types/node': nodeTypes }
  write(application, 'package.json', JSON.stringify({ name: 'application', private: true, dependencies, overrides }))
  const options = ['--offline', '--no-audit', '--no-fund', '--loglevel=error', '--cache', join(work, 'empty-cache')]
  capture('npm', ['install', ...options], { cwd: application })
  return application
}

/** Returns the specifiers by which others can import a package. An entry that has only types is not among them. */
function entriesOf(name, { exports }) {
  const keys = Object.keys(exports)
  return keys.filter((key) => !key.endsWith('.json') && exports[key].types === undefined).map((key) => name + key.slice(1))
}

/** Checks that each entry loads by `import` and by `require`, and exports the same names in both. */
function checkModules(application, entries) {
  write(
    application,
    'names.mjs',
    load(entries, (entry) => `await import('${entry}')`),
  )
  write(
    application,
    'names.cjs',
    load(entries, (entry) => `require('${entry}')`),
  )
  const imported = JSON.parse(capture(process.execPath, ['names.mjs'], { cwd: application }))
  const required = JSON.parse(capture(process.execPath, ['names.cjs'], { cwd: application }))
  for (const [index, entry] of entries.entries()) {
    const [left, right] = [imported[index], required[index]].map((names) => names.join(' '))
    if (left !== right) throw new Error(`${entry}: import gives [${left}], require gives [${right}]`)
  }
}

function load(entries, expression) {
  const names = (entry) => `Object.keys(${expression(entry)}).filter((name) => name !== 'default' && name !== 'module.exports').sort()`
  return `console.log(JSON.stringify([${entries.map(names).join(', ')}]))\n`
}

/** Checks the types of a NodeNext program in both module kinds, and of all our declaration files (skipLibCheck is off). */
function checkTypes(application, entries) {
  const lines = entries.map(
    (entry, index) => `import * as entry${index} from '${entry}'\nexport type Names${index} = keyof typeof entry${index}\n`,
  )
  write(application, 'consumer.mts', lines.join(''))
  write(application, 'consumer.cts', lines.join(''))
  typecheck(application, ['consumer.mts', 'consumer.cts'])
}

/** Checks that each command starts from its tarball and prints its help. */
function checkCommands(application, packed) {
  for (const command of packed.flatMap(({ manifest }) => Object.keys(manifest.bin ?? {}))) {
    capture(join(application, 'node_modules', '.bin', command), ['--help'], { cwd: application })
  }
}

/** Checks that the addon that was built here works from its tarball. */
function checkAddon(application) {
  if (!existsSync(join(root, 'packages', 'native-rdma', 'build', 'Release', 'dwcp_native.node'))) return
  write(application, 'addon.mjs', "import { socketBackend } from '@dwcp/native-rdma'\nconsole.log(JSON.stringify(socketBackend()))\n")
  const { kind, reason } = JSON.parse(capture(process.execPath, ['addon.mjs'], { cwd: application }))
  if (kind !== 'native') throw new Error(`the installed package goes without its addon: ${reason}`)
}

/** Checks what `npm install @dwcp/core@git+https://…` installs: the package of the whole repository, under the name of the facade. */
function checkRepository(entries, foreign) {
  const destination = join(work, 'repository')
  mkdirSync(destination)
  layOut()
  capture('npm', ['pack', '--ignore-scripts', '--pack-destination', destination])
  rmSync(join(root, 'dist'), { recursive: true })
  const application = install('by-url', { '@dwcp/core': `file:${join(destination, readdirSync(destination)[0])}` }, foreign)
  checkModules(application, entries)
  checkTypes(application, entries)
  capture(join(application, 'node_modules', '.bin', 'dwcp'), ['--help'], { cwd: application })
  checkAddon(application)
  checkImportsOfManual(application)
  runExamples(application)
  checkClass(application)
  checkProjects(application, ['chat'])
}

/** Checks that an application which installs only the facade gets no builder, and can still run and call a class. */
function checkCoreAlone(packed, foreign, module) {
  const tarballs = Object.fromEntries(packed.map(({ name, tarball }) => [name, `file:${tarball}`]))
  const { '@dwcp/core': core, ...siblings } = tarballs
  const application = install('core-alone', { '@dwcp/core': core }, { ...foreign, ...siblings })
  const unwanted = ['@dwcp/program', 'esbuild', 'devalue'].filter((name) => existsSync(join(application, 'node_modules', name)))
  if (unwanted.length > 0) throw new Error(`@dwcp/core brings ${unwanted.join(', ')} along`)
  const modules = join(application, 'node_modules')
  // The types of Node are the application's own.
  const files = readdirSync(modules, { recursive: true, encoding: 'utf8' }).filter((name) => !/^(@types|undici-types)/.test(name))
  const bytes = files.map((name) => lstatSync(join(modules, name))).reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0)
  if (bytes > CORE_BYTES_MAX) throw new Error(`@dwcp/core takes ${bytes} bytes when it is installed, and may take ${CORE_BYTES_MAX}`)
  callRoom(application, 'call.mjs', `(await import('node:fs')).readFileSync(${JSON.stringify(module)})`)
}
