import { DwcpError } from '@dwcp/interface'
import { type Call, type Cancellable, callsOver, type Transport } from './call.js'
import type { FleetMember, WorkloadInfo } from './described.js'
import type { FleetEvent } from './fleet-changes.js'
import { type FleetState, readState } from './fleet-state.js'
import { followFleet } from './follow-fleet.js'
import type { Created, FleetNode, Machine, MachineOptions, Program, ProgramOptions, Workload } from './handle-types.js'
import { createMachine, createProgram, machineNamed, nodeNamed, programNamed, workloadNamed } from './handles.js'
import { type FleetJobs, jobsOver } from './jobs.js'
import { acquireLock, type FleetLock, type LockOptions, withRenewedLocks } from './lock.js'
import { resumingJobs } from './resume-jobs.js'
import { type ImageSource, type UploadOptions, upload } from './upload.js'

/**
 * Manages a fleet through one of its nodes, with the rights of its token, its socket or its node. Each method refuses an unknown option
 * with `ERR_CORE_OPERATION`. `get` asks nobody, and gives a handle for the name.
 */
export interface FleetClient extends AsyncDisposable {
  readonly machines: { create(options: MachineOptions): Promise<Machine & Created>; get(name: string): Machine }
  readonly programs: { create(options: ProgramOptions): Promise<Program & Created>; get(name: string): Program }
  /** The workloads of all kinds. */
  readonly workloads: { list(options?: Cancellable): Promise<readonly WorkloadInfo[]>; get(name: string): Workload }
  readonly nodes: { list(options?: Cancellable): Promise<readonly FleetMember[]>; get(name: string): FleetNode }
  readonly jobs: FleetJobs
  readonly call: Call
  /** Gives the nodes, the workloads and the problems of one moment. */
  state(options?: Cancellable): Promise<FleetState>
  /**
   * Gives the state, and then each change, until the reader leaves. Changes that come faster than they are read are summed up, so a status
   * that lasts only a moment may be missed.
   */
  events(options?: Cancellable): AsyncIterable<FleetEvent>
  /**
   * Waits for a lock of the group, which callers get in the order in which they asked. A tenant's locks begin with its name and a slash.
   *
   * @example
   * ```ts
   * import { connect } from '@dwcp/client'
   * const fleet = connect({ urls: 'http://127.0.0.1:7480', token: process.env['DWCP_TOKEN'] })
   * await using lock = await fleet.lock('maintenance')
   * await fleet.nodes.get('east').drain({ signal: lock.signal })
   * ```
   */
  lock(name: string, options?: LockOptions): Promise<FleetLock>
  /** Sends an image to the node that is called. Gives the digest by which `run-image` and `upgrade-image` name it. */
  upload(image: ImageSource, options?: UploadOptions): Promise<string>
  /** Cancels the operations and the events that are under way. It closes no node. */
  close(): Promise<void>
}

/** Makes the client that calls a node over `transport`. Its `close` aborts `closing`. */
export function fleetClientOver(transport: Transport, closing: AbortController = new AbortController()): FleetClient {
  const call = withRenewedLocks(callsOver(resumingJobs(transport), closing.signal))
  const close = async (): Promise<void> => closing.abort(new DwcpError('ERR_CLIENT_CLOSED', 'the client was closed'))
  return {
    machines: { create: (options) => createMachine(call, options), get: (name) => machineNamed(call, name) },
    programs: { create: (options) => createProgram(call, options), get: (name) => programNamed(call, name) },
    workloads: { list: async (options) => (await readState(call, options)).workloads, get: (name) => workloadNamed(call, name) },
    nodes: { list: async (options) => (await readState(call, options)).nodes, get: (name) => nodeNamed(call, name) },
    jobs: jobsOver(call),
    call,
    state: (options) => readState(call, options),
    events: (options) => followFleet(call, options),
    lock: (name, options) => acquireLock(call, name, options),
    upload: (image, options) => upload(call, image, options),
    close,
    [Symbol.asyncDispose]: close,
  }
}
