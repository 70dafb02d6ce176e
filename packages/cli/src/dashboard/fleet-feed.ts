import { type ControlArguments, LinkedAbort, Listeners, sleep, sleepUntilAborted, unlessAborted, withoutUndefined } from '@dwcp/base'
import { isDwcpError, systemClock } from '@dwcp/interface'
import { answerWith, type ControlCaller, isUnknownOperation } from '../connection/call.js'
import { countOf, DASHBOARD_LIMIT, talliesOf } from '../connection/fleet-counts.js'
import type { FleetView } from '../connection/fleet-view.js'
import { callForPage } from '../connection/reach-fleet.js'
import { reachNode } from '../connection/state-directory.js'
import { cliError } from '../errors.js'
import type { DashboardState } from './dashboard-state.js'

const POLL_MS = 1000
/** The node sends each change by itself, so a large fleet is asked for more rarely: so long for each node and workload. */
const POLL_ENTRY_MS = 4
const POLL_MAX_MS = 10_000
const RECONNECT_MS = 500
const ANSWER_TIMEOUT_MS = 10_000

const asFleet = (answer: unknown): FleetView => answerWith<FleetView>(answer, 'self', 'nodes', 'workloads', 'links')

/** A tenant may not ask for the fleet, so its view has only its own workloads. */
export async function askForTenant(caller: ControlCaller): Promise<FleetView> {
  const answer = await caller.call('control.overview')
  const { hosted, off } = answerWith<{ hosted: FleetView['workloads']; off: NonNullable<FleetView['off']> }>(answer, 'hosted', 'off')
  return { name: '', self: '', nodes: [], links: [], workloads: hosted, off }
}

async function askForFleet(caller: ControlCaller, isTenant: boolean, signal: AbortSignal): Promise<FleetView> {
  using limit = new LinkedAbort(signal).abortAfter(systemClock, ANSWER_TIMEOUT_MS, () =>
    cliError('ERR_CLI_CONTROL', 'the node does not answer'),
  )
  return await unlessAborted(limit.signal, isTenant ? askForTenant(caller) : callForPage(caller, 'fleet', DASHBOARD_LIMIT).then(asFleet))
}

/** Follows a node's fleet through one control connection, however many browsers watch. */
export class FleetFeed {
  readonly #directory: string
  readonly #listeners = new Listeners<[]>()
  #state: DashboardState

  constructor(directory: string, fleet: FleetView, isTenant: boolean) {
    this.#directory = directory
    this.#state = { fleet, isTenant, isNodeLost: false }
  }

  get state(): DashboardState {
    return this.#state
  }

  onChange(listener: () => void): Disposable {
    return this.#listeners.add(listener)
  }

  /** Reconnects whenever the node is lost, and resolves when the signal aborts. */
  async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#watch(signal).catch((error: unknown) => {
        const { fleet, isTenant = false } = this.#state
        this.#set({
          fleet,
          isTenant,
          isNodeLost: !signal.aborted,
          ...(isDwcpError(error, 'ERR_GATEWAY_TOKEN') && { refusal: error.message }),
        })
      })
      await sleepUntilAborted(systemClock, RECONNECT_MS, signal)
    }
  }

  /** Calls an operation of the node. */
  async call(name: string, args: ControlArguments, signal: AbortSignal | undefined): Promise<unknown> {
    using node = await reachNode(this.#directory)
    return await unlessAborted(signal, node.caller.call(name, args, withoutUndefined({ signal })))
  }

  /** Orders a job, which goes on when the signal aborts. */
  async order(name: string, { key, ...args }: ControlArguments, signal: AbortSignal | undefined): Promise<unknown> {
    using node = await reachNode(this.#directory)
    try {
      return await unlessAborted(signal, node.caller.call(name, { ...args, key }))
    } catch (error) {
      // A node of 3.4.0 has no jobs, and has refused the whole call for its key.
      if (signal?.aborted || !(await node.caller.call('jobs.list', { limit: 1 }).then(() => false, isUnknownOperation))) throw error
      return await unlessAborted(signal, node.caller.call(name, args))
    }
  }

  async #watch(signal: AbortSignal): Promise<never> {
    using node = await reachNode(this.#directory)
    using lost = new LinkedAbort(signal)
    const { isTenant = false } = this.#state
    const show = (fleet: FleetView): void => this.#set({ fleet, isTenant, isNodeLost: false })
    if (!isTenant)
      callForPage(node.caller, 'fleet-watch', DASHBOARD_LIMIT, { onEvent: (event) => show(asFleet(event)) }).catch((error: unknown) =>
        lost.abort(error),
      )
    // Bounded by the signal. A node that hangs keeps its socket open, so only asking shows that it is lost.
    for (;;) {
      const { fleet: last } = this.#state
      const bySizeMs = POLL_ENTRY_MS * (countOf(talliesOf(last)) + last.workloads.length)
      await sleep(systemClock, Math.min(POLL_MAX_MS, Math.max(POLL_MS, bySizeMs)), lost.signal)
      const asked = this.#state
      const fleet = await askForFleet(node.caller, isTenant, lost.signal)
      if (this.#state === asked) show(fleet)
    }
  }

  #set(state: DashboardState): void {
    this.#state = state
    this.#listeners.emit()
  }
}
