import { withoutUndefined } from '@dwcp/base'
import type { DurableOptions, NodeRights } from '@dwcp/core'
import type { Command } from '../command.js'
import { usageError } from '../errors.js'
import { parseAddress, parsePath } from '../terminal/flag-values.js'
import { parseDuration, wholeNumber } from '../terminal/units.js'
import { isApi } from './control-socket.js'
import { checkNodeId } from './state-directory.js'

/** The flags of a command that talks to running nodes. */
export interface DirectoryFlags {
  readonly dir: readonly string[]
  readonly json?: boolean
  readonly uid?: string
  readonly expectedNode?: string
}

/** The arguments for the flags that `Command.expects` adds. */
export const expectedIn = ({ expectedNode, uid }: DirectoryFlags): Pick<DirectoryFlags, 'uid' | 'expectedNode'> =>
  withoutUndefined({ uid, expectedNode })

const MAX_SHARDS = 256

export interface DurableFlags {
  readonly durable?: boolean
  readonly replicas?: number
  readonly waitForCopies?: boolean
  readonly failoverAfter?: number
}

/** A replica waits for two heartbeats in any case. */
const LEAST_FAILOVER_MS = 500

/** Adds `--dir` and `--api`, which select the nodes to talk to and may be repeated. The action finds both in `dir`. */
export function addDirectoryFlag(command: Command): Command {
  return command
    .repeated('--dir <directory>', 'the directory of the node; can be repeated', parsePath, 'all nodes of this user')
    .repeated('--api <url>', 'the HTTP API of the node instead, with the token in DWCP_TOKEN; can be repeated', parseApiUrl)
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
  return command.parsed(
    '--shards <count>',
    'spread the named objects of a class over this many workloads (default: 1)',
    wholeNumber(1, MAX_SHARDS),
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
  const [, right, holders = ''] = /^(request|send|deploy|relay)=(nobody|trusted|anyone|role:[^,]+(?:,role:[^,]+)*)$/.exec(text) ?? []
  if (right === undefined)
    throw usageError(
      `--restrict ${text}: write request, send, deploy or relay, then = and nobody, trusted, anyone, or roles such as role:ops,role:ci`,
    )
  if (right in before) throw usageError(`--restrict ${right} is given twice: name all its roles in one, with commas between them`)
  const roles = holders.split(',').map((role) => role.slice('role:'.length))
  return { ...before, [right]: holders === 'nobody' || holders === 'trusted' || holders === 'anyone' ? holders : { roles } }
}

export function addDurableFlags(command: Command): Command {
  return command
    .option('--durable', 'keep the workload on disk, so that it outlives its node; if it exists already, it resumes')
    .parsed(
      '--replicas <count>',
      'how many other members hold a replica (default: 1 as soon as the group has three voters)',
      wholeNumber(0, 999),
    )
    .option('--wait-for-copies', 'hold answers back while there are fewer copies than wanted')
    .parsed('--failover-after <duration>', 'how long the owner may be silent before a replica takes its place (default: 3s)', parseFailover)
}

/** Returns undefined without `--durable`. @throws `ERR_CLI_USAGE` */
export function readDurable({ durable, failoverAfter, replicas, waitForCopies }: DurableFlags): DurableOptions | undefined {
  // Operations know only this name.
  const takeOverMs = failoverAfter
  if (durable) return { ...withoutUndefined({ replicas, takeOverMs }), ...(waitForCopies ? { whenFewer: 'wait' } : {}) }
  if (replicas !== undefined || waitForCopies) throw usageError('--replicas and --wait-for-copies need --durable')
  if (takeOverMs !== undefined) throw usageError('--failover-after needs --durable')
  return undefined
}

function parseFailover(text: string, flag: string): number {
  const afterMs = parseDuration(text, flag)
  if (afterMs < LEAST_FAILOVER_MS) throw usageError(`${flag} ${text}: give at least ${LEAST_FAILOVER_MS}ms`)
  return afterMs
}
