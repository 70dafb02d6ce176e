// `npm run docs`: makes the reference of all functions and types with TypeDoc, in build/reference. What is deprecated is left out.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Application, Converter } from 'typedoc'
import { publicApi } from './public-api.mjs'
import { readJson, root } from './workspace.mjs'

const FACADE = '@dwcp/core'
const out = join(root, 'build', 'reference')
const work = join(root, 'build', 'reference-entries')
const { homepage, version } = readJson(join(root, 'package.json'))
const FRONT_PAGE = `These pages list the functions and types of DWCP. [The manual](${homepage}#readme) explains how to use them.

Most applications need only {@link "${FACADE}" | ${FACADE}}: {@link "${FACADE}".startNode | startNode} starts a node, and
{@link "${FACADE}".connectClient | connectClient} connects to one. {@link "${FACADE}/program".buildProgram | buildProgram} makes a workload of a class.

Deprecated names are left out. They still work, and your editor names the replacement of each.`

rmSync(work, { recursive: true, force: true })
mkdirSync(work, { recursive: true })
// TypeDoc describes a name in the first entry that has it, and refers to that from the others.
const entries = publicApi().toSorted((one, other) => Number(other.specifier.startsWith(FACADE)) - Number(one.specifier.startsWith(FACADE)))
const entryPoints = entries.map(({ file, names }, at) => {
  const current = names.filter(({ isDeprecated }) => !isDeprecated).map(({ name }) => name)
  return write(`${at}.mts`, `export { ${current.join(', ')} } from '${file.replace(/\.d\.ts$/, '.js')}'\n`)
})
const compilerOptions = { module: 'NodeNext', lib: ['ES2023', 'ESNext.Disposable'], strict: true, skipLibCheck: true, types: ['node'] }
const application = await Application.bootstrap({
  name: `DWCP ${version}`,
  entryPoints,
  tsconfig: write('tsconfig.json', JSON.stringify({ compilerOptions, files: entryPoints })),
  readme: write('README.md', FRONT_PAGE),
  disableSources: true,
  excludeExternals: true,
  navigation: { includeFolders: false },
  sortEntryPoints: false,
  validation: { notExported: false },
})
application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
  for (const module of project.children) module.name = entries[Number(module.name)].specifier
  for (const member of Object.values(project.reflections).filter((one) => one.isDeprecated())) project.removeReflection(member)
})
const project = await application.convert()
if (project !== undefined) await application.generateDocs(project, out)
rmSync(work, { recursive: true })
if (project === undefined || application.logger.hasErrors()) process.exitCode = 1

function write(name, text) {
  writeFileSync(join(work, name), text)
  return join(work, name)
}
