import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { makeDirectory, withoutUndefined } from '@dwcp/base'
import type { ImageSpec, NodeGroupOptions, NodeOptions, NodeRights } from '@dwcp/core'
import type { Address, NetworkMode } from '@dwcp/interface'
import { Option } from 'commander'
import type { Command } from '../command.js'
import { addGatewayFlags, type GatewayFlags, readGateways } from '../commands/gateway/gateway-flags.js'
import { addProtocolFlags, type ProtocolFlags, readOperators } from '../commands/group/operators.js'
import { addImageFlags, type ImageFlags, nameOfImage, readImageFlags } from '../commands/machines/image-flags.js'
import { attendImage, prepareKernel } from '../commands/machines/start-image.js'
import { defaultName } from '../commands/program-source.js'
import { addEnvFlags, type EnvFlags, readEnv } from '../commands/settings/env-flags.js'
import { addDurableFlags, addPeer, addRestriction, addShardsFlag, type DurableFlags, readDurable } from '../connection/node-flags.js'
import { addSecurityFlags, certifiedName, readSecurity, type Security, type SecurityFlags } from '../connection/security-flags.js'
import { checkNodeId, stateDirectory } from '../connection/state-directory.js'
import { usageError } from '../errors.js'
import { admitTo, openInvitation } from '../files/open-invitation.js'
import { parseAddress, parsePairs, parsePath, parseResources } from '../terminal/flag-values.js'
import { listenForHostShutdown, listenForInterruption } from '../terminal/interruption.js'
import { LOG_LEVELS, type LogLevel, outputTo } from '../terminal/node-log.js'
import { outputFor } from '../terminal/output.js'
import { parseBytes, parseDuration, wholeNumber } from '../terminal/units.js'
import { type ForegroundOptions, runForeground } from './foreground.js'

const MODES: readonly (NetworkMode | 'auto')[] = ['auto', 'datacenter', 'internet', 'hybrid']
const CARRIERS: NonNullable<NodeOptions['carriers']> = ['shared-memory', 'rdma']
export const NODE_PORT = 7400

export interface NodeFlags
  extends SecurityFlags,
    ProtocolFlags,
    GatewayFlags,
    Pick<
      NodeOptions,
      'join' | 'advertise' | 'capacity' | 'labels' | 'carriers' | 'machines' | 'libvirtSockets' | 'allowBridge' | 'allowFetch'
    > {
  readonly nodeId?: string
  readonly baselineSpace?: number
  readonly listen?: string
  readonly dir?: string
  readonly peer: Readonly<Record<string, string>>
  readonly flags?: string
  readonly mode: NetworkMode | 'auto'
  readonly json?: boolean
  readonly attached?: boolean
  readonly invite?: boolean
  readonly group?: readonly string[]
  readonly cluster?: string
  readonly successorOf?: string
  readonly federation?: Address
  readonly drainTimeout?: number
  readonly shutdownTimeout?: number
  readonly logLevel: LogLevel
  readonly log?: 'text' | 'json'
  readonly relay?: boolean
  readonly restrict?: NodeRights
}

interface RunFlags extends NodeFlags, DurableFlags, EnvFlags, ImageFlags {
  readonly id?: string
  readonly seed?: number
  readonly shards?: number
  readonly upgrade?: boolean
}

export function addNodeCommands(program: Command): void {
  addImageFlags(addEnvFlags(addShardsFlag(addDurableFlags(nodeFlags(program.command('run'))))))
    .summary('run a program or a container image on a node in the foreground')
    .description(
      'Starts a node in the foreground and runs a program on it. The program is a class in a .ts or .js file (docs/classes/write-a-class.md explains how to write one), a .wasm module, or one of hash-chain, kv, simulation.',
    )
    .argument('[file...]', 'the program; with --image, a command in the place of the image’s own, after --')
    .option('--id <name>', 'the name of the workload on all nodes (default: the name of the program)')
    .parsed('--seed <number>', 'the seed of the program’s random numbers (default: random)', wholeNumber(0))
    .option('--upgrade', 'if the durable workload exists with another program, upgrade it to this one')
    .action(async (words: readonly string[], flags: RunFlags) => {
      const { id, seed, shards, upgrade } = flags
      const image = await readImageFlags(flags, words)
      const [source] = words
      if (image !== undefined) return runImage(image, flags)
      if (source === undefined) throw usageError("missing required argument 'file': name a program, or an image with --image")
      if (upgrade && !flags.durable) throw usageError('--upgrade needs --durable')
      const durable = readDurable(flags)
      const env = await readEnv(flags)
      await startForeground(flags, 0, { source, ...withoutUndefined({ id, seed, shards, upgrade, durable, env }) })
    })
  nodeFlags(program.command('node'))
    .summary('run a node in the foreground that waits for workloads')
    .description(
      `Runs a node in the foreground and waits for workloads to arrive. It listens on 127.0.0.1:${NODE_PORT}, or on any free port if that one is in use. If --join or --advertise names another host, it listens on all addresses.`,
    )
    .action((flags: NodeFlags) => startForeground(flags, NODE_PORT))
}

async function runImage(image: ImageSpec & { readonly image: Disposable }, flags: RunFlags): Promise<void> {
  if (flags.seed !== undefined || flags.shards || flags.upgrade) throw usageError('--seed, --shards and --upgrade are for programs')
  const id = flags.id ?? nameOfImage(flags.image ?? '')
  const durable = readDurable(flags)
  const env = await readEnv(flags)
  await prepareKernel()
  // The node has to find the machine's disk again, so its name does not depend on the process.
  const certified = flags.identity === undefined ? undefined : certifiedName(await readSecurity(flags))
  const nodeId = checkNodeId(flags.nodeId ?? certified ?? hostNodeId(id))
  // An image needs no definition, and without --machines the node runs no others.
  const machines = flags.machines ?? resolve(flags.dir ?? stateDirectory(nodeId), 'definitions')
  if (flags.machines === undefined) await makeDirectory(machines, 0o700)
  // A durable machine needs a group. A node that is alone makes one of its own, to which members can be added.
  const group = flags.group ?? (durable && !flags.join?.length ? [nodeId] : undefined)
  await startForeground({ ...flags, machines, nodeId, ...withoutUndefined({ group }) }, 0, undefined, (node, log, signal) =>
    attendImage(node, image, { id, signal, durable: durable ?? false, ...withoutUndefined({ env }) }, log.logger),
  )
}

export function nodeFlags(command: Command): Command {
  return addGatewayFlags(addProtocolFlags(addSecurityFlags(command)))
    .option(
      '--node-id <name>',
      'the permanent name of this node (default: host name and process id; with --durable, host name and workload; with --machines, host name and "machines")',
    )
    .option('--listen <host:port>', 'the address for peers and clients (port 0: any free port)')
    .option(
      '--dir <directory>',
      'the directory for its state and control socket (default: ${XDG_STATE_HOME:-~/.local/state}/dwcp/<node id>)',
    )
    .repeated('--join <host:port>', 'join the fleet of the node at this address; can be repeated', parseAddress)
    .option('--advertise <host[:port]>', 'where other nodes reach this one (default: where it listens, or the address of this host)')
    .option('--no-relay', 'do not let others reach hidden nodes, such as those behind NAT, through this one')
    .parsed('--capacity <resources>', 'what workloads may reserve, such as cpu=4,memory=8GiB (default: all of this host)', parseResources)
    .option('--labels <pairs>', 'describe this node, such as region=eu,disk=ssd; can be repeated', (text, before: object = {}) => ({
      ...before,
      ...parsePairs(text, '--labels'),
    }))
    .option('--peer <id=host:port>', 'the name and address of a peer; can be repeated', addPeer, {})
    .option(
      '--group <names>',
      'join a replicated group: the comma-separated names of its first members, the same at each start; - if the members will add this node later (default: what "dwcp trust init" or "dwcp trust join" has noted in --identity)',
      parseMembers,
    )
    .option(
      '--cluster <name>',
      'the name of the fleet, unless --identity gives it, and of the group, which starts with an empty log under a new name (default: dwcp)',
    )
    .option(
      '--successor-of <cluster>',
      'continue with this node’s data of that cluster, whose majority is lost; with --group -, only take its workloads along',
    )
    .parsed('--federation <host:port>', 'the port for other clusters, such as 0.0.0.0:7420; needs --group and --identity', parseAddress)
    .parsed(
      '--drain-timeout <duration>',
      'how long durable workloads may take to move away when the node is stopped; 0s keeps them here (default: 60s)',
      parseDuration,
    )
    .parsed(
      '--shutdown-timeout <duration>',
      'how long a virtual machine may take to shut down when the host does, which SIGPWR tells the node (default: 90s)',
      parseShutdownTimeout,
    )
    .option('--machines <folder>', 'run and accept the virtual machines that are defined in this folder', parsePath)
    .repeated(
      '--allow-bridge <names>',
      'the bridges of this host that machines may be on, such as br0; can be repeated (default: none)',
      (text) => text.split(',').map((name) => name.trim()),
    )
    .option(
      '--baseline-space <size>',
      'the disk space for the memory of workloads that have left, which makes their way back cheap',
      (text) => parseBytes(text, '--baseline-space'),
    )
    .option(
      '--libvirt-sockets <directory>',
      'carry the domains of libvirt, by sockets in this directory; the same path on each host',
      parsePath,
    )
    .repeated(
      '--allow-fetch <hosts>',
      'the hosts that classes may fetch from and machines may name in --allow, such as example.com,*.example.org,127.0.0.1:8080; can be repeated (default: none)',
      (text) => text.split(',').map((host) => host.trim()),
    )
    .option('--flags <file>', 'a JSON file with feature flags; it is read again when it changes')
    .choice('--mode <class>', 'the class of all links', MODES, 'auto', 'measured for each link')
    .option(
      '--carriers <names>',
      'what may carry memory beside TCP, best first; tcp allows nothing else (default: shared-memory,rdma)',
      parseCarriers,
    )
    .option(
      '--restrict <right=who>',
      'give request, send, deploy or relay to nobody, the trusted, anyone, or those with a role, such as deploy=role:ops; can be repeated',
      addRestriction,
    )
    .option('--invite', 'print a token, with which a node can join the cluster here; needs --identity with the authority')
    .choice('--log-level <level>', 'the lowest level that is printed', LOG_LEVELS, 'info')
    .choice('--log <format>', 'json is the Elastic Common Schema (default: text)', ['text', 'json'])
    .conflicts('json')
    .jsonLines()
    .addOption(new Option('--attached', 'end when standard input ends').hideHelp())
}

export async function startForeground(
  given: NodeFlags,
  preferredPort: number,
  program?: ForegroundOptions['program'],
  attend?: ForegroundOptions['attend'],
): Promise<void> {
  const flags = await withGroupSettings(given)
  const { join, advertise, capacity, labels, carriers, machines, libvirtSockets, allowBridge, allowFetch, relay, restrict: rights } = flags
  const cluster = flags.group === undefined ? flags.cluster : undefined
  if (flags.federation && (flags.group === undefined || flags.identity === undefined))
    throw usageError('--federation needs --group and --identity, since clusters know each other by their authorities')
  using signal = listenForInterruption()
  using hostDown = listenForHostShutdown()
  const security = await readSecurity(flags)
  const id = checkNodeId(
    flags.nodeId ?? (flags.identity === undefined ? undefined : certifiedName(security)) ?? defaultNodeId(flags, program),
  )
  const detached = new AbortController()
  if (flags.attached) process.stdin.once('end', () => detached.abort()).resume()
  const jsonLog = flags.log === 'json' ? (await import('@dwcp/telemetry')).createJsonLogger(id, { level: 'debug' }) : undefined
  const output = jsonLog === undefined ? outputFor(flags.json) : outputTo(jsonLog)
  await runForeground({
    id,
    directory: flags.dir === undefined ? stateDirectory(id) : resolve(flags.dir),
    preferredPort,
    peers: flags.peer,
    fleet: withoutUndefined({
      join,
      advertise,
      capacity,
      labels,
      carriers,
      machines,
      libvirtSockets,
      allowBridge,
      allowFetch,
      relay,
      rights,
      cluster,
      baselineStoreBytes: flags.baselineSpace,
    }),
    mode: flags.mode,
    security,
    securityFlags: flags,
    ...(await readGateways(flags, program && (program.id ?? defaultName(program.source)))),
    output,
    logLevel: flags.logLevel,
    ...(flags.identity === undefined ? {} : { membership: resolve(flags.identity) }),
    ...(flags.invite === true ? { invitation: await openInvitation(flags.identity, output) } : {}),
    ...(flags.identity !== undefined && { enroll: admitTo(resolve(flags.identity), output) }),
    signal: AbortSignal.any([signal, detached.signal, hostDown]),
    hostDown,
    ...(flags.listen === undefined ? {} : { listen: parseAddress(flags.listen, '--listen') }),
    ...withoutUndefined({ flags: flags.flags, federation: flags.federation, drainTimeoutMs: flags.drainTimeout, jsonLog }),
    ...withoutUndefined({ group: await groupOf(flags, security), program, attend, shutdownTimeoutMs: flags.shutdownTimeout }),
  })
}

/** Adds what the identity has learnt about its group from `trust init` or `trust join`. What the flags say comes first. */
async function withGroupSettings(flags: NodeFlags): Promise<NodeFlags> {
  if (flags.identity === undefined || flags.group?.length) return flags
  const { cluster, join, members } = (await import('@dwcp/core/security')).readGroupSettings(resolve(flags.identity))
  const group = flags.group ?? members
  if (group === undefined) return flags
  return { ...withoutUndefined({ cluster, join: join === undefined ? undefined : [join] }), ...flags, group }
}

/** The node of a durable workload or of machines must find its directory again, so its name does not depend on the process. */
function defaultNodeId({ machines }: NodeFlags, program: ForegroundOptions['program']): string {
  return hostNodeId(program?.durable ? (program.id ?? defaultName(program.source)) : machines === undefined ? `${process.pid}` : 'machines')
}

function hostNodeId(suffix: string): string {
  const plain = (text: string, length: number): string => text.replace(/[^A-Za-z0-9-]/g, '-').slice(0, length)
  return `${plain(hostname(), 40) || 'node'}-${plain(suffix, 22)}`
}

async function groupOf(flags: NodeFlags, security: Security): Promise<NodeGroupOptions | undefined> {
  const { cluster, group: members, operator, protocol, successorOf } = flags
  if (members === undefined) {
    if (protocol !== undefined || operator !== undefined) throw usageError('--protocol and --operator are for a group: give --group too')
    return undefined
  }
  const operators = await readOperators(flags, security)
  return { members, ...withoutUndefined({ cluster, protocol, operators, recoverFromCluster: successorOf }) }
}

const parseMembers = (text: string): readonly string[] => (text === '-' ? [] : text.split(',').map(checkNodeId))

function parseShutdownTimeout(text: string): number {
  const timeoutMs = parseDuration(text, '--shutdown-timeout')
  // The node would refuse it only when the host goes down.
  if (timeoutMs > 86_400_000) throw usageError(`--shutdown-timeout ${text}: give at most a day`)
  return timeoutMs
}

function parseCarriers(text: string): typeof CARRIERS {
  const names = text
    .toLowerCase()
    .split(',')
    .map((name) => name.trim())
  if (names.some((name) => !['tcp', ...CARRIERS].includes(name)))
    throw usageError(`--carriers ${text}: write ${CARRIERS.join(', ')} or tcp, with commas between them`)
  return names.flatMap((name) => CARRIERS.filter((kind) => kind === name))
}
