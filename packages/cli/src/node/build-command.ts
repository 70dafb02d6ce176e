import { Readable } from 'node:stream'
import { writeWholeFile } from '@dwcp/base'
import type { Command } from 'commander'
import { usageError } from '../errors.js'
import { outputFor } from '../output.js'
import { defaultName, isClassFile, loadProgram } from '../program-source.js'
import { formatBytes } from '../units.js'

export function addBuildCommand(program: Command): void {
  program
    .command('build')
    .summary('build a class into a WebAssembly module')
    .description(
      'Builds a class in TypeScript or JavaScript, with the libraries that it imports, into one module. run, start and upgrade take either the class or the module.',
    )
    .argument('<file>', 'the file whose default export is the class')
    .option(
      '-o, --output <file.wasm>',
      'where to write the module; a file of that name is replaced (default: <name>.wasm in this directory)',
    )
    .option('--json', 'print one JSON object')
    .action(async (source: string, flags: { readonly output?: string; readonly json?: boolean }) => {
      const { output: file = `${defaultName(source)}.wasm` } = flags
      if (!isClassFile(source)) throw usageError(`${source}: give a .ts or .js file whose default export is a class`)
      if (isClassFile(file)) throw usageError(`--output ${file} would replace source code: name a .wasm file`)
      const { module } = await loadProgram(source)
      await writeWholeFile(file, Readable.from([module]), { force: true, refuse: usageError })
      const output = outputFor(flags.json)
      output.line(`${file} has ${formatBytes(module.length)}`)
      output.record({ file, bytes: module.length })
    })
}
