import type { Command } from '../../command.js'
import type { DecodeFlags, EncodeFlags } from './delta.js'

const LEVELS = ['fast', 'balanced', 'small'] as const

const FORMAT = 'The format is described byte by byte in docs/internals/wire/delta.md.'

export function addDeltaCommand(program: Command): void {
  const delta = program
    .command('delta')
    .summary('encode a file as its difference from others')
    .description('Encodes a file as its difference from files that the receiver already has, and decodes it there.')
  delta
    .command('encode')
    .summary('write TARGET as its difference from the bases')
    .description(`Encodes TARGET as its difference from the base files. They can be of any size. ${FORMAT}`)
    .argument('<target>', 'the file or block device to encode; - reads the standard input')
    .repeated('--base <file>', 'a file that the receiver has; can be repeated, in the same order on both sides', String, 'none')
    .requiredOption('-o, --output <file>', 'where to write; - is the standard output')
    .choice('--level <level>', 'favour speed or size', LEVELS, 'balanced')
    .option('--force', 'replace the output file if it exists')
    .json()
    .action(async (target: string, flags: EncodeFlags) => (await import('./delta.js')).encodeFile(target, flags))
  delta
    .command('decode')
    .summary('restore the file from a delta')
    .description(
      'Restores the file that was encoded. The output file appears only when all of it is verified. The standard output gets each block once it is verified, and the exit status tells whether the whole is right.',
    )
    .argument('<delta>', 'what `dwcp delta encode` wrote; - reads the standard input')
    .repeated('--base <file>', 'the base files of the encoding, in the same order', String, 'none')
    .requiredOption('-o, --output <file>', 'where to write; - is the standard output')
    .option('--force', 'replace the output file if it exists')
    .json()
    .action(async (file: string, flags: DecodeFlags) => (await import('./delta.js')).decodeFile(file, flags))
  delta
    .command('stat')
    .summary('show what is in a delta')
    .description('Prints the base that a delta needs, and its size by kind of content. It decodes nothing.')
    .argument('<delta>', 'what `dwcp delta encode` wrote; - reads the standard input')
    .json()
    .action(async (file: string, _flags: unknown, { output }: Command) => (await import('./delta.js')).statFile(file, output))
}
