import { once } from 'node:events'
import { Deferred, isAddressInUse, unlessAborted, withoutUndefined, writeAddress } from '@dwcp/base'
import type { DurableOptions, DwcpNode, NodeGroupOptions, NodeOptions, WorkloadStatus } from '@dwcp/core'
import type { Address, Logger, NetworkMode } from '@dwcp/interface'
import { openControlSocket, requireNoLiveNode } from '../control/control-socket.js'
import { usageError } from '../errors.js'
import { fleetOperations } from '../fleet/operations.js'
import { type GroupWatch, watchGroup } from '../group/group-watch.js'
import { groupOperations } from '../group/operations.js'
import type { Output } from '../output.js'
import { loadProgram } from '../program-source.js'
import { invitationRecord, invitationText, type OpenInvitation } from '../security/open-invitation.js'
import type { Security } from '../security-flags.js'
import { stateOperations } from '../state/operations.js'
import { showDrain } from './drain-command.js'
import { nodeOperations } from './operations.js'
import { workloadLog } from './workload-log.js'
import { workloadText } from './workload-text.js'

export interface ForegroundOptions {
  readonly id: string
  readonly directory: string
  /** The address to listen on. By default the node chooses the host, and takes `preferredPort`, or any free port if that one is taken. */
  readonly listen?: Address
  readonly preferredPort: number
  readonly peers: Readonly<Record<string, string>>
  readonly fleet?: Pick<NodeOptions, 'join' | 'advertise' | 'capacity' | 'labels' | 'cluster' | 'carriers'>
  readonly mode: NetworkMode | 'auto'
  readonly flags?: string
  readonly security: Security
  /** The directory of the node's identity and trust store. */
  readonly membership?: string
  readonly invitation?: OpenInvitation
  /** The node's group, given by the first members. The list is empty if the members add this node later. */
  readonly group?: NodeGroupOptions
  readonly program?: { readonly source: string; readonly id?: string; readonly seed?: number; readonly durable?: DurableOptions }
  /** How long durable workloads may take to move away after `signal` has aborted. With 0 they stay. @defaultValue 60 s */
  readonly drainTimeoutMs?: number
  readonly output: Output
  readonly signal: AbortSignal
}

/** A request can contain the longest value of the key-value store, 1 MiB, in base64, and some other fields. */
const MAX_LINE_BYTES = 1_500_000
const DRAIN_TIMEOUT_MS = 60_000

/** Runs a node until `signal` aborts. It answers other shells, and prints what happens to workloads and links. */
export async function runForeground(options: ForegroundOptions): Promise<void> {
  const { output, signal, directory, program, drainTimeoutMs = DRAIN_TIMEOUT_MS } = options
  const { palette } = output
  // Errors of the command line are reported before the node begins to listen.
  await requireNoLiveNode(directory)
  const loaded = program === undefined ? undefined : await loadProgram(program.source)
  const { warnAboutMissingAddon: tellMissingAddon } = await import('../missing-addon.js')
  tellMissingAddon()
  // Programs take the first line for the node's address, so the warnings of the start are printed after it.
  const listening = new Deferred()
  const log = workloadLog({
    ...output,
    line: (text) => void listening.promise.then(() => output.line(text)),
    record: (record) => void listening.promise.then(() => output.record(record)),
  })
  await using node = await startListening(options, log)
  const tell = createEventPrinter(output)
  let watch: GroupWatch | undefined
  const operations = {
    ...nodeOperations(node),
    ...fleetOperations(node),
    ...stateOperations(node),
    ...groupOperations(node, { contact: () => watch?.contact ?? 'in touch', ending: signal }),
  }
  await using _control = await openControlSocket(directory, operations, { maxLineBytes: MAX_LINE_BYTES })
  const following = printChanges(node, tell, signal)
  output.line(`${palette.bold(node.id)} listens on ${palette.cyan(writeAddress(node.address))}, state in ${directory}`)
  if (options.invitation) output.line(invitationText(options.invitation))
  output.record({
    event: 'listening',
    id: node.id,
    address: node.address,
    directory,
    pid: process.pid,
    ...invitationRecord(options.invitation),
  })
  listening.resolve()
  for (const status of node.workloads()) if (status.durable) printWorkload(status, tell)
  if (options.group) watch = watchGroup(node, signal, (text, record) => tell('group', text, record))
  if (loaded !== undefined && program !== undefined) {
    const running = node.run(loaded.module, {
      id: program.id ?? loaded.name,
      ...withoutUndefined({ seed: program.seed, durable: program.durable }),
    })
    // In a group a workload starts only when a majority of the members is connected.
    const started = await unlessAborted(signal, running).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    if (started?.isNew === false && started.owner !== node.id) output.line(`${started.id} exists already, on ${started.owner}`)
  }
  if (!signal.aborted) await once(signal, 'abort')
  await following
  if (drainTimeoutMs > 0) await showDrain(output, (onProgress) => node.drain({ only: 'durable', timeoutMs: drainTimeoutMs, onProgress }))
  const lost = node.workloads().filter(({ state, durable }) => durable === undefined && (state === 'running' || state === 'leaving'))
  if (lost.length > 0) output.line(`${palette.yellow('ending')} with this node: ${lost.map(({ id }) => id).join(', ')}`)
  output.record({ event: 'closing', ends: lost.map(({ id }) => id) })
}

async function startListening(options: ForegroundOptions, logger: Logger): Promise<DwcpNode> {
  const { startNode } = await import('@dwcp/core')
  const { id, directory, flags, group, invitation, listen, membership, mode, peers, preferredPort, security } = options
  const start = (address: Partial<Address>): Promise<DwcpNode> =>
    startNode({
      id,
      dataDirectory: directory,
      listen: { ...address, ...withoutUndefined({ enroll: invitation?.enroll }) },
      peers,
      mode,
      logger,
      ...withoutUndefined({ flags, group, membership }),
      ...options.fleet,
      ...security,
    }).catch((error: unknown) => {
      throw error instanceof RangeError ? usageError(error.message, error) : error
    })
  if (listen !== undefined) return start(listen)
  try {
    return await start({ port: preferredPort })
  } catch (error) {
    if (preferredPort === 0 || !isAddressInUse(error)) throw error
    return start({ port: 0 })
  }
}

type PrintEvent = (key: string, text: string, record: object) => void

/** Prints events. An event is skipped if its text is the same as the last one for the same key. */
function createEventPrinter(output: Output): PrintEvent {
  const seen = new Map<string, string>()
  return (key, text, record) => {
    if (seen.get(key) === text) return
    seen.set(key, text)
    output.line(`${output.palette.dim(new Date().toISOString().slice(11, 23))}  ${text}`)
    output.record(record)
  }
}

function printWorkload(status: WorkloadStatus, tell: PrintEvent): void {
  tell(`workload ${status.id}`, workloadText(status), { event: 'workload', ...status })
}

async function printChanges(node: DwcpNode, tell: PrintEvent, signal: AbortSignal): Promise<void> {
  const known = new Set<string>()
  try {
    for await (const change of node.changes({ signal })) {
      if (change.kind === 'workload') {
        const status = node.workloads().find(({ id }) => id === change.workload)
        if (status !== undefined) printWorkload(status, tell)
      } else if (change.kind === 'link') {
        const [link] = node.links(change.peer)
        // A client with a single request is a link too, but is not worth a line.
        if (link === undefined || (link.samples === 0 && !known.has(link.peer))) continue
        known.add(link.peer)
        tell(`link ${link.peer}`, `link to ${link.peer}: ${link.up ? link.mode : 'down'}`, { event: 'link', ...link })
      } else {
        tell('flags', `flags: ${change.status.error ?? 'read anew'}`, { event: 'flags', ...change.status })
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}
