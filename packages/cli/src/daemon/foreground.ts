import { disposable, isAddressInUse, messageOf, unlessAborted, withoutUndefined, writeAddress } from '@dwcp/base'
import type { DrainOptions, DurableOptions, DwcpNode, NodeOptions, RunOptions, StartedWorkload } from '@dwcp/core'
import { type Address, DwcpError, isDwcpError, type Logger, type NetworkMode } from '@dwcp/interface'
import { showDrain } from '../commands/moves/drain-command.js'
import { loadProgram } from '../commands/program-source.js'
import { noteSecurity } from '../connection/client-security.js'
import { requireNoLiveNode } from '../connection/control-socket.js'
import { type SecurityFlags } from '../connection/security-flags.js'
import { asUsageError } from '../errors.js'
import { invitationRecord, invitationText, type OpenInvitation } from '../files/open-invitation.js'
import { createNodeLog, type LogLevel, type NodeLog, stamped } from '../terminal/node-log.js'
import { type Output, printNotice } from '../terminal/output.js'
import { logChanges, watchGroup } from './log-changes.js'
import { loadServices, type ServiceOptions, serveHttp } from './node-services.js'

interface Program extends Pick<RunOptions, 'id' | 'seed' | 'shards' | 'env'> {
  readonly source: string
  readonly durable?: DurableOptions
  /** Whether a durable workload that has another program gets this one. */
  readonly upgrade?: boolean
}

type Attended = AsyncDisposable & { finish?(): Promise<void> }

export interface ForegroundOptions extends ServiceOptions {
  /** The flags that `security` was read from. */
  readonly securityFlags?: SecurityFlags
  readonly id: string
  /** The address to listen on. By default the node chooses the host, and takes `preferredPort`, or any free port if that one is taken. */
  readonly listen?: Address
  readonly preferredPort: number
  readonly peers: Readonly<Record<string, string>>
  /** Further options of the node. */
  readonly fleet?: Partial<NodeOptions>
  readonly mode: NetworkMode | 'auto'
  readonly flags?: string
  readonly invitation?: OpenInvitation
  readonly enroll?: OpenInvitation['enroll']
  readonly program?: Program
  /** Starts a workload in the place of `program`, and looks after it until the result is disposed of. `finish` comes before the drain. */
  readonly attend?: (node: DwcpNode, log: NodeLog, signal: AbortSignal) => Promise<Attended>
  /** How long durable workloads may take to move away after `signal` has aborted. With 0 they stay. @defaultValue 60 s */
  readonly drainTimeoutMs?: number
  /** Aborts, together with `signal` or after it, if the host is going down. The machines that do not move are shut down then. */
  readonly hostDown?: AbortSignal
  /** How long a guest may take for that. @defaultValue 90 s */
  readonly shutdownTimeoutMs?: number
  readonly output: Output
  /** @defaultValue 'info' */
  readonly logLevel?: LogLevel
  /** Takes the lines of the log in the place of `output`. */
  readonly jsonLog?: Logger
  readonly signal: AbortSignal
}

const DRAIN_TIMEOUT_MS = 60_000
const SHUTDOWN_TIMEOUT_MS = 90_000
/** An SDK of OpenTelemetry, which the user loads with `NODE_OPTIONS`, registers itself under this name. */
const OPEN_TELEMETRY = Symbol.for('opentelemetry.js.api.1')

/** Runs a node until `signal` aborts. It answers other shells, and prints what happens to workloads and links. */
export async function runForeground(options: ForegroundOptions): Promise<void> {
  const {
    output,
    signal,
    directory,
    hostDown,
    program,
    drainTimeoutMs = DRAIN_TIMEOUT_MS,
    shutdownTimeoutMs = SHUTDOWN_TIMEOUT_MS,
  } = options
  const { palette } = output
  // Errors of the command line are reported before the node begins to listen.
  await requireNoLiveNode(directory)
  const loaded = program === undefined ? undefined : await loadProgram(program.source)
  const { warnAboutMissingAddon } = await import('../terminal/missing-addon.js')
  warnAboutMissingAddon()
  const log = createNodeLog(output, options.logLevel ?? 'info', options.jsonLog)
  // If the start fails, its warnings may explain why.
  using _printed = disposable(log.open)
  const onDiskFull = (error: unknown): void => printNotice(`dwcp: the node starts when ${directory} has room: ${messageOf(error)}`)
  const startServices = await loadServices(options, log)
  await using node = await startListening(options, { logger: log.logger, onDiskFull, signal })
  await using _services = await startServices(node)
  using _traces = OPEN_TELEMETRY in globalThis ? await (await import('@dwcp/telemetry')).traceMigrations(node) : undefined
  const following = logChanges(node, log, signal)
  output.line(`${palette.bold(node.id)} listens on ${palette.cyan(writeAddress(node.address))}, state in ${directory}`)
  if (options.invitation) output.line(invitationText(options.invitation))
  const { id, address } = node
  output.record(stamped('info', { event: 'listening', id, address, directory, pid: process.pid, ...invitationRecord(options.invitation) }))
  log.open()
  if (options.group) watchGroup(node, signal, log)
  if (loaded !== undefined && program !== undefined) {
    const running = runProgram(node, directory, loaded.module, { ...program, id: program.id ?? loaded.name })
    // In a group a workload starts only when a majority of the members is connected.
    const started = await unlessAborted(signal, running).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    if (started?.isNew === false && started.owner !== node.id) log.logger.info({}, `${started.id} exists already, on ${started.owner}`)
  }
  await using attended = await options.attend?.(node, log, signal)
  await using _http = await serveHttp(node, options, log)
  await untilStopped(node, signal)
  await following
  await attended?.finish?.()
  const drain = (more?: DrainOptions): Promise<unknown> =>
    showDrain(output, (onProgress) => node.drain({ only: 'durable', timeoutMs: drainTimeoutMs, onProgress, ...more }))
  // A SIGTERM can overtake the SIGPWR before it. The drain that it has begun gives way, and the node takes nothing in between.
  if (drainTimeoutMs > 0 && !hostDown?.aborted) {
    node.fleet.setDraining(true)
    await drain(withoutUndefined({ signal: hostDown })).catch((error: unknown) => {
      if (!hostDown?.aborted) throw error
    })
  }
  if (hostDown?.aborted) await drain({ shutdownTimeoutMs })
  const here = node.workloads().filter(({ state, durable }) => durable === undefined && (state === 'running' || state === 'leaving'))
  const lost = here.flatMap((one) => (one.outlivesNode ? [] : [one.id]))
  const staying = here.flatMap((one) => (one.outlivesNode ? [one.id] : []))
  if (staying.length > 0) output.line(`running on without this node, which adopts them at its next start: ${staying.join(', ')}`)
  if (lost.length > 0) output.line(`${palette.yellow('ending')} with this node: ${lost.join(', ')}`)
  output.record(stamped('info', { event: 'closing', ends: lost, ...(staying.length > 0 && { runsOn: staying }) }))
}

/** @throws why the node has closed by itself, as it does when it hears that its group was recovered without it. */
async function untilStopped(node: DwcpNode, signal: AbortSignal): Promise<void> {
  try {
    // The changes end when the node closes, and each call then fails with the reason.
    for await (const _ of node.changes({ signal })) continue
    if (!signal.aborted) await node.operations.call('whoami')
  } catch (error) {
    if (!signal.aborted) throw error
  }
}

async function runProgram(
  node: DwcpNode,
  directory: string,
  module: Uint8Array,
  program: Program & { readonly id: string },
): Promise<StartedWorkload> {
  const { id, seed, shards, durable, env, upgrade } = program
  const run = (): Promise<StartedWorkload> => node.run(module, { id, ...withoutUndefined({ seed, shards, durable, env }) })
  try {
    return await run()
  } catch (error) {
    if (!isDwcpError(error, 'ERR_CORE_OTHER_PROGRAM') || 'shards' in error.details) throw error
    // The node ends with this error, so `dwcp upgrade` and `dwcp end` would find none.
    const advice = [
      'to upgrade it, give the same command with --upgrade',
      `to end it, start "dwcp node" with --node-id ${node.id} and --dir ${directory}, type "dwcp end ${id}", and stop that node`,
      'to keep both, give this one another --id',
    ]
    if (!upgrade) throw new DwcpError(error.code, [error.message, ...advice].join('; '), { cause: error })
    await node.fleet.upgrade(id, module, withoutUndefined({ env }))
    return run()
  }
}

async function startListening(options: ForegroundOptions, hooks: Pick<NodeOptions, 'logger' | 'onDiskFull' | 'signal'>): Promise<DwcpNode> {
  const { startNode } = await import('@dwcp/core')
  const { id, directory, flags, group, invitation, listen, membership, mode, peers, preferredPort, security } = options
  const start = (address: Partial<Address>): Promise<DwcpNode> =>
    startNode({
      id,
      dataDirectory: directory,
      listen: { ...address, ...withoutUndefined({ enroll: invitation?.enroll ?? options.enroll }) },
      peers,
      mode,
      ...hooks,
      control: true,
      ...withoutUndefined({ flags, group, membership }),
      ...options.fleet,
      ...security,
    }).then((node) => noteSecurity(directory, options.securityFlags ?? {}).then(() => node), asUsageError)
  if (listen !== undefined) return start(listen)
  try {
    return await start({ port: preferredPort })
  } catch (error) {
    if (preferredPort === 0 || !isAddressInUse(error)) throw error
    return start({ port: 0 })
  }
}
