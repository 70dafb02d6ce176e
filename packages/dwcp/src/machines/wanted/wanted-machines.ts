import { join } from 'node:path'
import { LinkedAbort, sleep, unlessAborted } from '@dwcp/base'
import { DwcpError, type HostedWorkload, type NodeId, type WorkloadId } from '@dwcp/interface'
import { isRevoked } from '../../certificates/revoked.js'
import type { DiskRecord } from '../../fleet/disk-records.js'
import { RETRY_MS } from '../../limits.js'
import type { ReportedProblem } from '../../workloads/health-types.js'
import { notNowError } from '../../workloads/stopped.js'
import { deriveStatus } from '../../workloads/workload-status.js'
import type { Order } from '../wanted-note.js'
import { WantedMachine } from './wanted-machine.js'
import type { StartedParts, WantedParts } from './wanted-parts.js'

/** How a machine has gone off. */
export type StopOutcome = 'shut down' | 'plug pulled' | 'was off'

/** How long a node that has started waits for those that it knew. Without a group, it then reports the hosts of machines that it still waits for. */
const PEERS_MS = 20_000
/** Whoever has stored a secret gives it to the machine too, and should not meet the node at that. */
const SECRETS_DELAY_MS = 2_000
const DOING = { stop: 'stopping', reboot: 'rebooting', upgrade: 'taking another version of its image', grow: 'being given a larger disk' }

/** Takes the orders for the machines of a node, and keeps each in the state that is wanted of it. */
export class WantedMachines {
  readonly #parts: WantedParts
  readonly #machines = new Map<WorkloadId, WantedMachine>()
  #giveSecrets: StartedParts['giveSecrets'] | undefined
  #isInformed = false
  /** Without a group, the hosts of machines that have not answered since this node's start. Each may have newer disks. */
  #unheard: readonly NodeId[] = []
  /** The identity and the generation of the disks that the node has found at its start, until their machine is seen to run. */
  readonly #found = new Map<WorkloadId, string>()

  constructor(parts: WantedParts) {
    this.#parts = parts
  }

  /** Goes on with what an earlier process has left undone. Call this when the node has joined its fleet. */
  async start(formerNodes: readonly NodeId[], giveSecrets: StartedParts['giveSecrets']): Promise<void> {
    const { disks, group, table, view } = this.#parts
    const found = await disks.local.allStored()
    this.#giveSecrets = giveSecrets
    if (group === undefined && found.length > 0) {
      for (const one of found) this.#found.set(one.id, versionOf(one))
      this.#unheard = view.machineHosts().filter((node) => formerNodes.includes(node))
      // A host that has answered once has told of its disks, even if it falls silent again.
      this.#silentHosts()
      view.changes.follow(() => this.#silentHosts())
      disks.unheardHostsOf = (record) => this.#unheardHostsOf(record)
    }
    for (const { id, identity, standing } of found) if (standing !== 'copy') this.#machineOf(id, identity).review()
    disks.local.shownOf = (id) => (this.#machines.has(id) ? this.#machines.get(id)?.shown : {})
    for (const id of table.names()) this.review(id)
    // This ends early only when the node closes.
    if (found.length > 0) this.#inform(formerNodes).catch(() => undefined)
    else this.#isInformed = true
  }

  /** Call this when a workload has changed. */
  review(id: WorkloadId): void {
    const workload = this.#parts.table.find(id)
    const isMachine = workload?.orders?.['guest.look'] !== undefined
    if (isMachine && !workload?.isOff) this.#found.delete(id)
    if (this.#giveSecrets !== undefined && (isMachine || this.#machines.has(id))) this.#machineOf(id).review()
  }

  /** Call this when a machine may lack a stored secret. */
  expectSecrets(id: WorkloadId): void {
    this.#machines.get(id)?.guest?.expectSecrets(SECRETS_DELAY_MS)
    this.review(id)
  }

  problems(): readonly ReportedProblem[] {
    const silent = this.#isInformed ? this.#silentHosts().join(', ') : ''
    const book = join(this.#parts.options.dataDirectory, 'ownership', 'addresses.json')
    const waits = (id: WorkloadId): string =>
      `does not start by itself, since it may have got newer disks on ${silent}, from which no answer has come: start that node, or boot the disks here (dwcp start --machine ${id} --force-disks). If that node is gone for good, revoke its key, or delete ${book} while this node is down`
    return [...this.#machines].flatMap(([id, { isWaitingToStart, problems }]) =>
      [...problems, ...(isWaitingToStart && silent !== '' ? [waits(id)] : [])].map((problem) => ({
        kind: 'workload',
        workload: id,
        message: `${id} ${problem}`,
      })),
    )
  }

  /** Turns a machine off. If `signal` aborts before that, it is wanted as before. */
  async stop(id: WorkloadId, order: Omit<Extract<Order, { to: 'stop' }>, 'to'>, signal?: AbortSignal): Promise<StopOutcome> {
    const { disks, self, table } = this.#parts
    const details = { workload: id }
    const requireNotStopping = (): void => {
      const present = this.#machines.get(id)?.order
      // A stop for the host would not last, so this one takes its place.
      if (!disks.local.stopping.has(id) || (present?.to === 'stop' && present.by === 'host')) return
      const options = { details: { ...details, status: 'stopping' }, retryable: true }
      throw new DwcpError('ERR_CORE_DISKS', `${id} is stopping already: wait for that, or end it`, options)
    }
    requireNotStopping()
    await disks.local.releaseIfOff(id)
    const machine = this.#machineOf(id)
    const { done, isStored } = await machine.give({ to: 'stop', ...order }, () => {
      requireNotStopping()
      if (table.has(id) && table.stopOf(id) === undefined && !table.find(id)?.isOff)
        throw new DwcpError('ERR_CORE_UNSUPPORTED', `"stop" is for virtual machines and durable programs, and ${id} is neither: end it`, {
          details,
        })
      // A durable machine that is recovering would come on again.
      table.findLoaded(id)
      this.#requireAtRest(id)
    })
    if (done === undefined && !isStored && order.by === 'order')
      throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${id} is not on ${self}`, { details })
    const isClean = done && (await this.#await(machine, done, signal))
    await disks.local.read(id)
    return done === undefined ? 'was off' : isClean === true ? 'shut down' : 'plug pulled'
  }

  /**
   * Shuts a machine down, which the node's next process starts again. It needs no majority of the group, and joins a stop that is under way.
   * @throws `ERR_MIGRATION_IN_PROGRESS`
   */
  async shutDownForHost(id: WorkloadId, timeoutMs: number): Promise<StopOutcome> {
    const { closing, table } = this.#parts
    const workload = table.find(id)
    if (workload === undefined || workload.isOff) return 'was off'
    const machine = this.#machineOf(id)
    const present = machine.order?.to === 'stop' ? machine.order : undefined
    const order = { to: 'stop', by: present?.by ?? 'host', timeoutMs } as const
    const { done } = await machine.give(order, () => this.#requireAtRest(id))
    if (done === undefined) return 'was off'
    const { guest } = machine
    await unlessAborted(closing, Promise.race([done, workload.finished]))
    return guest?.isClean ? 'shut down' : 'plug pulled'
  }

  /** Reboots a machine, or makes a disk larger. @returns what its driver has said of the last step */
  async change(id: WorkloadId, order: Extract<Order, { to: 'reboot' | 'grow' }>, signal: AbortSignal): Promise<unknown> {
    const machine = this.#machineOf(id)
    const { done } = await machine.give(order, () => this.#requireFree(id, machine))
    return done && this.#await(machine, done, signal)
  }

  /** Lets `ask` write another version to the disk of a machine, and brings the guest to boot that. Only `ask` can be cancelled. */
  async upgrade<Result>(id: WorkloadId, timeoutMs: number, ask: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
    const { closing } = this.#parts
    const machine = this.#machineOf(id)
    const { done = Promise.resolve() } = await machine.give({ to: 'upgrade', timeoutMs }, () => this.#requireFree(id, machine), true)
    let result: Result
    try {
      result = await ask()
    } catch (error) {
      if (!closing.aborted) await machine.withdraw(done)
      throw error
    } finally {
      machine.prepared()
    }
    using over = new LinkedAbort(signal, closing)
    await unlessAborted(over.signal, done)
    return result
  }

  /** A caller that cancels takes its order back. A node that closes leaves it to its next process. */
  async #await(machine: WantedMachine, done: Promise<unknown>, signal: AbortSignal | undefined): Promise<unknown> {
    const { closing } = this.#parts
    using over = new LinkedAbort(signal, closing)
    try {
      return await unlessAborted(over.signal, done)
    } catch (error) {
      if (signal?.aborted && !closing.aborted) await machine.withdraw(done)
      throw error
    }
  }

  #requireFree(id: WorkloadId, { guest, isPreparing, order }: WantedMachine): void {
    const details = { workload: id }
    if (guest === undefined) throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${id} has just moved or ended`, { details })
    this.#requireAtRest(id)
    const doing = isPreparing ? 'upgrade' : order?.to === 'reboot' && order.isWithdrawn ? undefined : order?.to
    if (doing !== undefined)
      throw new DwcpError('ERR_MACHINE_STATE', `${id} is ${DOING[doing]}: try again when that is over`, { details, retryable: true })
  }

  #requireAtRest(id: WorkloadId): void {
    const { disks, migrator } = this.#parts
    const phase = migrator.phase(id)
    if (phase === undefined && !disks.local.moving.has(id)) return
    throw notNowError('ERR_MIGRATION_IN_PROGRESS', id, deriveStatus(phase === undefined ? { activity: 'migrating' } : { phase }))
  }

  #machineOf(id: WorkloadId, inherited?: string): WantedMachine {
    const known = this.#machines.get(id)
    if (known !== undefined) return known
    const parts = {
      ...this.#parts,
      isInformed: (isInherited: boolean) => this.#isInformed && !(isInherited && this.#silentHosts().length > 0),
      giveSecrets: async (workload: HostedWorkload) => this.#giveSecrets?.(workload),
      onIdle: () => void this.#machines.delete(id),
    }
    const machine = new WantedMachine(id, parts, inherited)
    this.#machines.set(id, machine)
    return machine
  }

  #silentHosts(): readonly NodeId[] {
    const { options, view } = this.#parts
    this.#unheard = this.#unheard.filter((node) => !view.isAlive(node) && !isRevoked(node, options))
    return this.#unheard
  }

  /** Undefined if no host that is silent can have newer disks than these. Otherwise it waits, and gives those that still are. */
  #unheardHostsOf(record: DiskRecord): Promise<readonly NodeId[]> | undefined {
    if (this.#found.get(record.id) !== versionOf(record) || this.#silentHosts().length === 0) return undefined
    const isSettled = (): boolean => this.#isInformed || this.#silentHosts().length === 0
    return this.#parts.view.until(isSettled, PEERS_MS).then(() => this.#silentHosts())
  }

  /** A group knows who has run what. Without one, only the other nodes do, and each may be the one. */
  async #inform(formerNodes: readonly NodeId[]): Promise<void> {
    const { clock, closing, group, rules, self, view } = this.#parts
    const others = formerNodes.filter((node) => node !== self)
    const haveAnswered = (): boolean => others.every((node) => view.isAlive(node)) || (group !== undefined && view.count('alive') > 0)
    await unlessAborted(closing, Promise.resolve(group?.recovered))
    // Repeats until the group has answered, or the node closes.
    while (
      await rules.refresh('', closing).then(
        () => false,
        () => true,
      )
    )
      await sleep(clock, RETRY_MS, closing)
    for (let waitedMs = 0; waitedMs < PEERS_MS && !haveAnswered(); waitedMs += RETRY_MS) await sleep(clock, RETRY_MS, closing)
    // Those that have answered may have told of further hosts.
    if (group === undefined) this.#unheard = view.machineHosts().filter((node) => others.includes(node))
    this.#silentHosts()
    this.#isInformed = true
    view.wake()
    for (const machine of this.#machines.values()) machine.review()
  }
}

const versionOf = ({ generation, identity }: Pick<DiskRecord, 'generation' | 'identity'>): string => `${identity} ${generation}`
