// Uses DWCP in an application that has installed it, as its author would. Each function throws if something does not work.
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ts from 'typescript'
import { capture, publishable, root, toolEnv } from './workspace.mjs'

const LONGEST_EXAMPLE_MS = 60_000
const ROOM = `import { Feed } from '@dwcp/core/program'
export default class Room {
  said = new Feed<string>()
  say(text: string) {
    this.said.push(text)
    return new Map([[text, new Date(5)]])
  }
}`
const TYPED = `import type { Remote } from '@dwcp/core'
import type Room from './room.mjs'
export async function use(room: Remote<Room>): Promise<Date | undefined> {
  for await (const line of room.said) return (await room.say(line)).get(line)
  // @ts-expect-error
  await room.say(1)
}`
const IMPORT = /^import (?:type )?(?:\{[^}]*\}|\* as \w+) from '@dwcp\/[^']+'/gm

/** Checks the types of files of the application, and of all declarations that they reach (skipLibCheck is off). */
export function typecheck(application, files) {
  const compilerOptions = {
    target: 'ES2022',
    lib: ['ES2023', 'ESNext.Disposable'],
    module: 'NodeNext',
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
    noEmit: true,
    types: ['node'],
  }
  write(application, 'tsconfig.json', JSON.stringify({ compilerOptions, files }))
  capture(process.execPath, [join(root, 'node_modules', 'typescript-7', 'bin', 'tsc'), '-p', application])
}

/** Runs and typechecks each import of DWCP that the manual or the README of a package shows. @returns how many there are */
export function checkImportsOfManual(application, env = toolEnv) {
  const manual = readdirSync(join(root, 'docs'), { recursive: true }).map((name) => join(root, 'docs', name))
  const pages = [join(root, 'README.md'), ...manual, ...publishable().map(({ directory }) => join(directory, 'README.md'))]
  const imports = new Set(pages.filter((page) => page.endsWith('.md')).flatMap((page) => readFileSync(page, 'utf8').match(IMPORT) ?? []))
  if (imports.size === 0) throw new Error('no import was found in the manual')
  // Each has a file of its own, since they declare the same names.
  const names = [...imports].map((line, at) => {
    const { outputText } = ts.transpileModule(line, { compilerOptions: { module: 'ESNext', verbatimModuleSyntax: true } })
    write(application, `import-${at}.mts`, line)
    write(application, `import-${at}.mjs`, outputText)
    return `import-${at}`
  })
  write(application, 'imports.mjs', names.map((name) => `import './${name}.mjs'\n`).join(''))
  capture(process.execPath, ['imports.mjs'], { cwd: application, env })
  typecheck(
    application,
    names.map((name) => `${name}.mts`),
  )
  return imports.size
}

/** Builds a class from its TypeScript, runs it and calls it. */
export function buildAndCallRoom(application, env = toolEnv) {
  write(application, 'room.mts', ROOM)
  callRoom(application, 'build.mjs', "await (await import('@dwcp/core/program')).buildProgram('room.mts')", env)
}

/** Checks that a class is built, from code and by the command, and that it answers with its types. @returns the path of its module */
export function checkClass(application, env = toolEnv) {
  buildAndCallRoom(application, env)
  callRoom(application, 'build.cjs', "await require('@dwcp/core/program').buildProgram('room.mts')", env)
  capture(join(application, 'node_modules', '.bin', 'dwcp'), ['build', 'room.mts'], { cwd: application, env })
  write(application, 'typed.mts', TYPED)
  typecheck(application, ['typed.mts'])
  return join(application, 'room.wasm')
}

/** Checks that the projects of `dwcp init` pass their tests and their types without an installation of their own. */
export function checkProjects(application, templates) {
  const tsc = join(root, 'node_modules', 'typescript-7', 'bin', 'tsc')
  for (const template of templates) {
    const cwd = `${application}-${template}`
    capture(join(application, 'node_modules', '.bin', 'dwcp'), ['init', cwd, '--template', template])
    capture(join(cwd, 'node_modules', '.bin', 'dwcp'), ['--version'], { cwd })
    capture(process.execPath, ['--test'], { cwd, timeout: LONGEST_EXAMPLE_MS })
    for (const folder of ['.', 'page']) capture(process.execPath, [tsc, '-p', folder], { cwd })
  }
}

/** @param {string} module an expression that gives the bytes of the room */
export function callRoom(application, file, module, env = toolEnv) {
  const core = file.endsWith('.cjs') ? "require('@dwcp/core')" : "(await import('@dwcp/core'))"
  const steps = [
    `const node = await ${core}.startNode({ id: 'a', dataDirectory: 'data-${file}', plaintext: true })`,
    `await node.run(${module}, { id: 'room' })`,
    "const room = node.program('room', 'lobby')",
    "console.log((await room.say('hello')).get('hello').getTime())",
    'for await (const line of room.said) { console.log(line); break }',
    'await node.close()',
  ]
  write(application, file, `void (async () => {\n${steps.join('\n')}\n})()\n`)
  const printed = capture(process.execPath, [file], { cwd: application, env, timeout: LONGEST_EXAMPLE_MS })
  if (printed.trim() !== '5\nhello') throw new Error(`the class of ${file} has answered: ${printed}`)
}

/** Runs each of our examples in the application. */
export function runExamples(application) {
  const examples = readdirSync(join(root, 'examples')).filter((name) => name.endsWith('.mjs'))
  for (const name of examples) {
    copyFileSync(join(root, 'examples', name), join(application, name))
    capture(process.execPath, [name], { cwd: application, timeout: LONGEST_EXAMPLE_MS })
  }
}

export function write(folder, name, text) {
  writeFileSync(join(folder, name), text)
}
