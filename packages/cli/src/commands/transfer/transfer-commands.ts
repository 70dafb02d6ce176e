import { InvalidArgumentError } from 'commander'
import type { Command } from '../../command.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { LOG_LEVELS } from '../../terminal/node-log.js'
import { parseBytes } from '../../terminal/units.js'
import { getSpecs } from '../specs/spec-commands.js'
import { TRANSFER_PORT } from './location.js'
import type { ServeFlags } from './serve.js'
import { addCopyFlags, addStoreFlags, addTransferFlags, type CopyFlags, parsePort } from './transfer-flags.js'
import { sendFileV1, V1_PORT } from './v1.js'

const RESUME = 'If it fails, run it again: it skips complete files, and continues large ones.'

const SERVE_EXAMPLES = `
Examples:
  dwcp serve --dir backups --port ${TRANSFER_PORT} --host 0.0.0.0 --tls-key k.pem --tls-cert c.pem --tls-ca ca.pem
  dwcp serve --dir music --read-only`

const SEND_EXAMPLES = `
Examples:
  dwcp send photos disk.img dwcp://backup.example:${TRANSFER_PORT}/from-laptop --tls-key k.pem --tls-cert c.pem --tls-ca ca.pem
  dwcp send photos/ dwcp://localhost/photos      what is in photos, and not the folder itself
  dwcp send photos me@nas:backups                over ssh: no server and no certificates are needed
  dwcp send --v1 disk.img dwcp://old-node:9000 --plain`

const GET_EXAMPLES = `
Examples:
  dwcp get dwcp://backup.example:${TRANSFER_PORT}/from-laptop/photos . --tls-key k.pem --tls-cert c.pem --tls-ca ca.pem
  dwcp get dwcp://localhost/ everything          all that is served there
  dwcp get me@nas:backups/photos .               over ssh`

export function addTransferCommands(program: Command): void {
  addStoreFlags(addTransferFlags(program.command('serve')))
    .summary('let others send files to a directory, and get them from it')
    .description(
      'Lets peers send files and directories to a directory, and get them from it. Nothing outside of it is read or written. Without TLS only this machine can connect.',
    )
    .requiredOption('--dir <directory>', 'the directory to serve')
    .option('--address <ip...>', 'other addresses of this host; transfers use these network paths, too')
    .option('--read-only', 'only let others get files')
    .option('--invite', 'print a token, with which a node can join the cluster here; needs --identity with the authority')
    .option('--host <address>', 'the address to listen on', '127.0.0.1')
    .option('--port <number>', 'the port to listen on; 0: any free port', parsePort, TRANSFER_PORT)
    .option('--v1 [port]', `also accept files from v1 senders, on a separate port (default: ${V1_PORT})`, parsePort)
    .option(
      '--v1-from <network...>',
      'the networks of accepted v1 senders, such as 10.0.0.0/24; everyone there must be trusted, because v1 has no TLS',
    )
    .option('--max-entries <number>', 'the most files, directories and links in one transfer', parseCount)
    .parsed('--max-size <bytes>', 'the most bytes in one transfer, such as 100GiB', parseBytes)
    .choice('--log-level <level>', 'the lowest level that is printed', LOG_LEVELS, 'info')
    .addHelpText('after', SERVE_EXAMPLES)
    .action(async (flags: ServeFlags) => (await import('./serve.js')).serveDirectory(flags))
  addStoreFlags(addCopyFlags(program.command('send')), 'the symbolic links that the other side accepts over ssh')
    .summary('send files and directories')
    .option('--v1', 'send one file to a v1 node, without a name, TLS, checksums or resumption')
    .usage('[options] <path...> <destination>')
    .description(`Sends files and directories, with names, modes, times and links. ${RESUME}`)
    .argument(
      '<path...>',
      'the files and directories to send, and last the destination: dwcp://host:port/directory or user@host:directory. A slash after a directory sends its content only.',
    )
    .addHelpText('after', SEND_EXAMPLES)
    .action(async (words: readonly string[], flags: CopyFlags & { readonly v1?: boolean }) => {
      if (flags.v1 === true) await sendFileV1(words, flags)
      else await (await import('./send-and-get.js')).sendPaths(words, flags)
    })
  addDirectoryFlag(addStoreFlags(addCopyFlags(program.command('get'))))
    .summary('get files and directories')
    .usage('[options] <source...> <directory> | [spec]')
    .description(`Gets files and directories, with names, modes, times and links. ${RESUME} Without a source it is dwcp specs.`)
    .argument(
      '[source...]',
      'dwcp://host:port/path or user@host:path, all of one host, and last the local directory. A slash after a path gets its content only.',
    )
    .addHelpText('after', GET_EXAMPLES)
    .action(async (words: readonly string[], flags: CopyFlags & DirectoryFlags) =>
      // Each source has a colon, and no spec has one.
      words.length > 1 || words[0]?.includes(':') ? (await import('./send-and-get.js')).getPaths(words, flags) : getSpecs(words[0], flags),
    )
  program.command('transfer-agent', { hidden: true }).action(async () => (await import('./ssh/agent.js')).runAgent())
}

function parseCount(text: string): number {
  const count = Number(text)
  if (!/^\d+$/.test(text) || count < 1 || count > 0xffff_ffff) throw new InvalidArgumentError('Write a number from 1 to 4294967295.')
  return count
}
