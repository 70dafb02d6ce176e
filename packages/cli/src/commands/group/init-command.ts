import { isIP } from 'node:net'
import type { Command } from '../../command.js'
import { addPeer, type Peers } from '../../connection/node-flags.js'
import { addSecurityFlags, needsTls, type SecurityFlags } from '../../connection/security-flags.js'
import { usageError } from '../../errors.js'
import { parseAddress } from '../../terminal/flag-values.js'
import { shellQuoted } from '../../terminal/shell-quoted.js'
import { PBFT_MEMBERS_MAX, PBFT_MEMBERS_MIN, quorumOf } from './group-text.js'
import { addProtocolFlags, type ProtocolFlags } from './operators.js'

interface InitFlags extends SecurityFlags, ProtocolFlags {
  readonly cluster?: string
}

/**
 * Adds `dwcp cluster init`. Each first member of a group must be started with the same list of members, so this command prints the command
 * line for each of them.
 */
export function addInitCommand(cluster: Command): void {
  addProtocolFlags(addSecurityFlags(cluster.command('init')))
    .description('Prints how to start the first members of a new group, each on its host. It changes nothing.')
    .argument('<id=host:port...>', 'the name and address of each node')
    .option('--cluster <name>', 'the name of the cluster; choose a new one if it replaces a lost group')
    .json()
    .action((nodes: readonly string[], flags: InitFlags, { output }: Command) => {
      const commands = startCommands(nodes, flags)
      const names = Object.keys(commands)
      const majority = quorumOf(names.length, flags.protocol)
      output.line('Start each on its host, and again in the same way whenever it has stopped:')
      for (const words of Object.values(commands)) output.line(`  ${words.map(shellQuoted).join(' ')}`)
      output.line(
        `The group works while ${majority} of ${names.length} run, and survives the loss of ${names.length - majority}. It begins once all have been up together. On any of the hosts:`,
      )
      output.tell('  dwcp cluster status', { commands, majority })
    })
}

/** The command line for each node. @throws `ERR_CLI_USAGE` */
function startCommands(nodes: readonly string[], flags: InitFlags): Readonly<Record<string, readonly string[]>> {
  const peers = nodes.reduce<Peers>((before, text) => addPeer(text, before, 'init'), {})
  const members = Object.entries(peers)
  if (members.length < nodes.length) throw usageError('init: a node is named twice: give each its own name')
  if (new Set(Object.values(peers)).size < members.length) throw usageError('init: two nodes have one address: give each its own port')
  if (flags.protocol === 'pbft' && (members.length < PBFT_MEMBERS_MIN || members.length > PBFT_MEMBERS_MAX))
    throw usageError(`init: PBFT needs ${PBFT_MEMBERS_MIN} to ${PBFT_MEMBERS_MAX} members, and ${members.length} are named`)
  const security = securityArguments(flags)
  if (flags.postQuantum && flags.identity === undefined && flags.tlsKey === undefined) throw needsTls()
  const remote = members.find(([, address]) => !isLoopback(parseAddress(address, 'init').host))
  if (remote !== undefined && (security.length === 0 || flags.plaintext === true)) {
    const how = 'give --identity (dwcp trust init makes one), --tls-…, or --plaintext trusted-network'
    throw usageError(`init: ${remote[1]} is not on loopback, where nodes know each other by their user's key: ${how}`)
  }
  const group = [
    Object.keys(peers).join(','),
    ...(flags.cluster === undefined ? [] : ['--cluster', flags.cluster]),
    ...(flags.protocol === undefined ? [] : ['--protocol', flags.protocol]),
    ...(flags.operator ?? []).flatMap((file) => ['--operator', file]),
  ]
  return Object.fromEntries(
    members.map(([id, address]) => {
      const others = members.filter(([other]) => other !== id).flatMap(([other, where]) => ['--peer', `${other}=${where}`])
      return [id, ['dwcp', 'node', '--node-id', id, '--listen', address, '--group', ...group, ...others, ...security]]
    }),
  )
}

function securityArguments({ identity, plaintext, postQuantum, tlsCa, tlsCert, tlsKey }: SecurityFlags): readonly string[] {
  const named = {
    '--identity': identity,
    '--tls-key': tlsKey,
    '--tls-cert': tlsCert,
    '--tls-ca': tlsCa,
    '--plaintext': plaintext,
    '--post-quantum': postQuantum,
  }
  return Object.entries(named).flatMap(([flag, value]) => (typeof value === 'string' ? [flag, value] : value ? [flag] : []))
}

const isLoopback = (host: string): boolean => host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'))
