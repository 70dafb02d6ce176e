import { resolve } from 'node:path'
import type { NodeRights } from '@dwcp/core'
import type { Command } from 'commander'
import { parseAddress } from '../address.js'
import { isApi } from '../control/control-socket.js'
import { usageError } from '../errors.js'
import { checkNodeId } from '../state-directory.js'
import { wholeNumber } from '../units.js'

/** The flags of a command that talks to running nodes. */
export interface DirectoryFlags {
  readonly dir: readonly string[]
  readonly json?: boolean
}

const MAX_SHARDS = 256

/** Adds `--dir` and `--api`, which select the nodes to talk to and may be repeated. The action finds both in `dir`. */
export function addDirectoryFlag(command: Command): Command {
  const collect = (text: string, before: readonly string[]): readonly string[] => [...before, resolve(text)]
  return command
    .option('--dir <directory>', 'the directory of the node; can be repeated (default: all nodes of this user)', collect, [])
    .option(
      '--api <url>',
      'the HTTP API of the node instead, with the token in DWCP_TOKEN; can be repeated',
      (text, before: readonly string[] = []) => [...before, parseApiUrl(text)],
    )
    .hook('preAction', () => {
      const { dir, api = [] } = command.opts<{ dir: readonly string[]; api?: readonly string[] }>()
      command.setOptionValue('dir', [...dir, ...api])
    })
}

/** @throws `ERR_CLI_USAGE` */
export function parseApiUrl(text: string): string {
  if (isApi(text)) return text
  throw usageError(`--api ${text}: write a URL, such as http://127.0.0.1:7480 or https://east.example:7480`)
}

export function addShardsFlag(command: Command): Command {
  return command.option(
    '--shards <count>',
    'spread the named objects of a class over this many workloads (default: 1)',
    wholeNumber('--shards', 1, MAX_SHARDS),
  )
}

export type Peers = Readonly<Record<string, string>>

/** Reads `id=host:port`. @throws `ERR_CLI_USAGE` */
export function addPeer(text: string, before: Peers, flag = '--peer'): Peers {
  const at = text.indexOf('=')
  if (at < 1) throw usageError(`${flag} ${text}: write id=host:port`)
  parseAddress(text.slice(at + 1), flag)
  return { ...before, [checkNodeId(text.slice(0, at))]: text.slice(at + 1) }
}

/** Reads `right=holders` of `--restrict`. @throws `ERR_CLI_USAGE` */
export function addRestriction(text: string, before: NodeRights = {}): NodeRights {
  const [, right, holders = ''] = /^(request|send|deploy)=(nobody|trusted|role:[^,]+(?:,role:[^,]+)*)$/.exec(text) ?? []
  if (right === undefined)
    throw usageError(`--restrict ${text}: write request, send or deploy, then = and nobody, trusted, or roles such as role:ops,role:ci`)
  if (right in before) throw usageError(`--restrict ${right} is given twice: name all its roles in one, with commas between them`)
  const roles = holders.split(',').map((role) => role.slice('role:'.length))
  return { ...before, [right]: holders === 'nobody' || holders === 'trusted' ? holders : { roles } }
}
