import { randomUUID } from 'node:crypto'
import { LinkedAbort, messageOf, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { settingsOfStart } from '../durable/durable-start.js'
import { Epoch, type RunRequest } from '../fleet/fleet-messages.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { type Launch, type Launches } from '../fleet/launches.js'
import { whyUnable } from '../fleet/node-filter.js'
import type { Publisher } from '../fleet/publisher.js'
import { checkLabels, checkResources, NO_NEEDS, noRoom, whyUnfit, withKind, withMemory } from '../fleet/room.js'
import { bridgeAskedIn } from '../kinds/kind-names.js'
import { parseSpec, type Runnable } from '../kinds/run-spec.js'
import { setBounded } from '../links/bounded-map.js'
import type { FleetDisks } from '../machines/fleet-disks.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import { freeName, nameTaken } from '../workloads/free-name.js'
import type { WorkloadStatus } from '../workloads/workload-status.js'
import type { DurableRunParts } from './durable-run.js'
import { possibleHosts } from './host-traits.js'
import type { NodeContext, Runtime } from './runtime.js'
import type { Scheduler } from './scheduler.js'

interface StarterParts
  extends DurableRunParts,
    Pick<NodeContext, 'kinds' | 'room' | 'rules' | 'survivors'>,
    Pick<Runtime, 'queue' | 'uids'> {
  readonly scheduler: Scheduler
  readonly view: FleetView
  readonly publisher: Publisher
  readonly launches: Launches
  readonly disks: FleetDisks
}

/** Without any demand, `auto` would never see a node fill up. */
const AUTO_DEMAND = { cpuMilli: 100, memoryBytes: 64 << 20 }

/** Starts workloads: here, on a node that the caller names, or on the best one. */
export class Starter {
  readonly #parts: StarterParts
  readonly #self: NodeId
  /** The nodes that were sent a workload, and have not said whether they started it. */
  readonly #inDoubt = new Map<WorkloadId, NodeId>()

  constructor(self: NodeId, parts: StarterParts) {
    this.#self = self
    this.#parts = parts
  }

  async run(what: Runnable, options: RunOptions & Pick<Launch, 'onBehalfOf'>): Promise<StartedWorkload> {
    const { disks, kinds, view } = this.#parts
    const { kind, image, fields, id: defaultId } = parseSpec(what)
    const { id = defaultId, on, seed, demand, domain, nodeLabels, durable = false, signal, onBehalfOf } = options
    signal?.throwIfAborted()
    const isAuto = this.#parts.scheduler.isAuto(on)
    const needs = {
      demand: checkResources(demand, isAuto && demand === undefined ? AUTO_DEMAND : NO_NEEDS.demand, 'demand'),
      nodeLabels: checkLabels(nodeLabels, 'nodeLabels'),
      ...withoutUndefined({ domain, bridge: bridgeAskedIn(fields) }),
    }
    const given: Launch = {
      workload: id ?? `w-${randomUUID()}`,
      needs: withKind(needs, kind),
      fields: {
        ...fields,
        ...withoutUndefined({ seed }),
        ...(options.durable === false && kinds.remembersSettings(kind) && { isDurable: false }),
      },
      ...withoutUndefined({ image, onBehalfOf }),
      ...(kinds.hasDisks(kind) && { hasDisks: true }),
    }
    if (durable !== false) kinds.requireCapability(kind, 'durable')
    // Another node may have what this one lacks.
    const inspecting = this.#inspect(given)
    const launch = await inspecting.catch(() => given)
    const diskHolder = await disks.homeOf(launch, isAuto ? undefined : on)
    const target = diskHolder === undefined || (on === undefined && diskHolder === this.#self) ? on : diskHolder
    // Nodes that know each other only as peers could always use the same names, and programs rely on that.
    const asksFleet = on !== undefined || (id !== undefined && [this.#self, ...view.alive()].some((node) => view.metadata(node)?.hasJoined))
    const start = async (each: Launch): Promise<StartedWorkload> => {
      // What this node lacks is no reason to refuse a durable workload that runs elsewhere already.
      if ((target ?? this.#self) === this.#self) await inspecting
      await this.#settleDoubt(each.workload, signal)
      if (diskHolder !== undefined && target === diskHolder && target !== on)
        return {
          ...(await this.#runOn(diskHolder, each, signal)),
          placement: { node: diskHolder, reason: `${diskHolder} has its newest disks`, refused: {} },
        }
      if (on !== undefined) return this.#runOn(on, each, signal)
      await this.#parts.scheduler.requireDomain(each, this.#self)
      return this.#runHere(each, asksFleet, signal)
    }
    if (durable === false) return start(launch)
    if (id === undefined) throw new RangeError('a durable workload needs an id, by which it is found after a restart')
    const { runDurable } = await import('./durable-run.js')
    return runDurable(this.#parts, { launch, options: durable === true ? {} : withoutUndefined({ ...durable }), asksFleet, signal, start })
  }

  /** Starts a workload for another node. @returns its epoch */
  async runFor(from: NodeId, request: RunRequest, signal: AbortSignal | undefined): Promise<number> {
    const { launches, publisher, room } = this.#parts
    room.takeExpected(request.workload, from)
    const { epoch } = await launches.receive(request, async (launch) => this.#runHere(await this.#inspectOrRefuse(launch), true, signal))
    publisher.publishFor({ node: from, workload: request.workload })
    return epoch
  }

  /** Opens a workload that is off, so that it can be moved. */
  open(launch: Launch, signal: AbortSignal | undefined): Promise<WorkloadStatus> {
    return this.#runHere(launch, true, signal)
  }

  async #runOn(on: NodeId, launch: Launch, signal: AbortSignal | undefined): Promise<StartedWorkload> {
    const { view } = this.#parts
    const { workload } = launch
    const runOn = async (node: NodeId): Promise<WorkloadStatus> => {
      await this.#parts.scheduler.requireDomain(launch, node)
      if (node !== this.#self) await this.#parts.scheduler.requireAllowed(workload, node, signal)
      return node === this.#self ? this.#runHere(await this.#inspectOrRefuse(launch), true, signal) : this.#runThere(node, launch, signal)
    }
    if (this.#parts.scheduler.isAuto(on)) return this.#parts.scheduler.onBestNode(launch, new Map(), runOn)
    const [member] = view.named(on)
    if (member === undefined) throw this.#parts.scheduler.unknownNode(on)
    const why = whyUnfit(member) ?? whyUnable(member.kinds, launch.needs)
    if (why !== undefined) throw noRoom(workload, { [on]: why })
    if (!member.isSelf) this.#parts.group?.requireMember(on)
    return runOn(on)
  }

  /** Adds the memory and the bridge that the driver names to the needs. @throws why this node cannot run the workload */
  async #inspect(launch: Launch): Promise<Launch> {
    const { durable, fields, workload } = launch
    // The sender may have had another definition.
    const { bridge: _asked, ...needs } = launch.needs
    const driver = this.#parts.kinds.require(needs.kind)
    const spec = { ...fields, id: workload, ...withoutUndefined({ durable }) }
    const { bridge, memoryBytes = 0, hasDisks = true } = (await driver.inspect?.(spec)) ?? {}
    return {
      ...launch,
      ...(driver.disks && { hasDisks }),
      needs: withMemory({ ...needs, ...withoutUndefined({ bridge }) }, memoryBytes),
    }
  }

  #inspectOrRefuse(launch: Launch): Promise<Launch> {
    return this.#inspect(launch).catch((error: unknown) =>
      Promise.reject(noRoom(launch.workload, { [this.#self]: messageOf(error) }, error)),
    )
  }

  async #runHere(launch: Launch, asksFleet: boolean, signal: AbortSignal | undefined): Promise<WorkloadStatus> {
    const { closing, crashRecovery, disks, durable, group, kinds, migrator, names, ownership, queue, room, rules, survivors, table } =
      this.#parts
    const { workload, needs } = launch
    if (launch.durable !== undefined) kinds.requireCapability(needs.kind, 'durable')
    await unlessAborted(signal, Promise.resolve(group?.recovered ?? crashRecovery?.nameSettled(workload)))
    // A workload that is off is opened only to leave, so it needs neither capacity nor the right to be here.
    if (!launch.isOff) await this.#parts.scheduler.requireAllowed(workload, this.#self, signal)
    closing.throwIfAborted()
    await table.endIfFinished(workload)
    await disks.freeName(launch)
    if (group === undefined) await freeName(workload, { self: this.#self, migrator, ownership })
    // The commands to a workload with disks start it themselves.
    if (launch.hasDisks === undefined && !launch.isOff && !table.has(workload))
      await this.#parts.uids.untilUnpinned(workload, signal ?? closing)
    if (table.has(workload) || migrator.arrival(workload)) throw nameTaken(workload, `it is on ${this.#self}; end it there`)
    const start = async (): Promise<WorkloadStatus> => {
      signal?.throwIfAborted()
      if (group !== undefined) await this.#requireNotLost(launch, signal)
      const driver = kinds.require(needs.kind)
      const settings = await settingsOfStart(launch, driver, group !== undefined)
      const hosts = launch.fields['isImage'] === true && { hosts: await possibleHosts(this.#parts.view, needs) }
      // Only this node says whether the workload is durable.
      const spec = { ...(await disks.prepareBoot(launch, driver)), ...hosts, ...(driver.durability && { durable: settings }) }
      if (launch.isOff) room.restore(workload, needs)
      else room.reserve(workload, this.#parts.uids.withUid(needs, settings !== undefined || driver.disks !== undefined))
      if (survivors.outlivesNode(workload)) await survivors.save()
      try {
        if (settings !== undefined) await (await durable.open()).begin(driver.kind, spec, settings)
        else await table.begin(() => (launch.isOff && driver.disks ? driver.disks.open(workload) : driver.run(spec)))
      } catch (error) {
        // The driver may have a problem to report now. The error of the start matters more than one of this read.
        if (driver.disks) await disks.local.read(workload).catch(() => undefined)
        throw error
      }
      // The status has the uid of the disks. Best effort: the next scan reads them again.
      if (driver.disks) await disks.local.read(workload).catch(() => undefined)
      return table.status(workload)
    }
    // Nobody repeats a start from a checkpoint, and an older loop would count a refusal against the image of a machine.
    const isNewProgram = needs.kind === undefined && launch.fields['isCheckpoint'] !== true
    const isRepeatable = isNewProgram && rules.declaredOf(workload) !== undefined
    using ending = new LinkedAbort(signal, closing)
    // In a group, the log decides who has a name.
    return await names.claim(workload, group === undefined ? { asksFleet } : undefined, () =>
      queue.change(workload, start, { isRepeatable, signal: ending.signal }),
    )
  }

  /** A new start would pass for the lost workload, and its last copy would be deleted as a leftover. */
  async #requireNotLost({ fields, hasDisks, isOff, needs, workload }: Launch, signal: AbortSignal | undefined): Promise<void> {
    const { closing, disks, ownership, room, rules, statuses } = this.#parts
    if (isOff) return
    if (fields['isCheckpoint'] === true) return this.#requireNoLeftover(workload)
    // The choice of disks decides about a machine that has had some, and knows the commands that give them up.
    if (hasDisks && (fields['useDisks'] !== undefined || rules.hadDisks(workload) || disks.heardOf(workload).all.length > 0)) return
    const isLost = (): boolean => statuses.lost(workload).length > 0
    // A node whose disk has failed cannot ask the group, and would name that as the cause.
    room.require(workload, needs)
    // This member may not have heard of a burial yet.
    await unlessAborted(signal, ownership.current(workload))
    if (!isLost()) return
    await rules.sync(signal ?? closing)
    if (!isLost()) return
    const ways = `resume from a copy that is left (dwcp revive ${workload}), restore it, or give it up (dwcp end ${workload}) and start it again`
    const message = `${workload} is lost, and this start would leave it empty: ${rules.describeLoss(workload) ?? ways}`
    throw new DwcpError('ERR_CORE_WORKLOAD_LOST', message, { details: { workload, status: 'lost' } })
  }

  /** A restore deletes this node's copy before it has its own, and may still fail. So it goes to another node. */
  #requireNoLeftover(workload: WorkloadId): void {
    const { keepers, stores } = this.#parts.durable.current ?? {}
    const { content, damage } = stores?.get(workload) ?? {}
    if (!keepers?.isLeftOver(workload) || content === undefined || damage !== undefined) return
    const ways = `resume from it (dwcp revive ${workload}), or give it up first (dwcp end ${workload})`
    throw noRoom(workload, { [this.#self]: `a restore would overwrite the copy that is left there: ${ways}` })
  }

  async #runThere(node: NodeId, launch: Launch, signal: AbortSignal | undefined): Promise<WorkloadStatus> {
    const { calls, launches, network, view } = this.#parts
    const { workload, needs } = launch
    this.#parts.scheduler.requireImages(workload, node, launch.fields)
    this.#parts.scheduler.requireBridge(workload, node, bridgeAskedIn(launch.fields))
    await this.#parts.scheduler.ask(node, { kind: 'expect', workload, needs }, signal)
    const call = (request: RunRequest): Promise<unknown> =>
      calls.call(node, request, signal).catch((error: unknown) => {
        if (signal?.aborted || isDwcpError(error, 'ERR_CORE_NO_ANSWER')) setBounded(this.#inDoubt, workload, node)
        throw error
      })
    const epoch = v.parse(Epoch, await launches.send(launch, { to: node, signal }, call))
    await this.#parts.scheduler.awaitUpdate(workload, node)
    const address = network.peers.lookup(node)[0]
    const published = view.holders(workload).find((one) => one.node === node)
    const lack = published?.status === 'degraded' && {
      status: published.status,
      ...withoutUndefined({ reason: published.durable?.reason }),
    }
    const { bridge, uid, whyEmulated } = published ?? {}
    const details = withoutUndefined({ uid, address, kind: needs.kind, bridge, whyEmulated })
    return { id: workload, status: 'running', state: 'running', epoch, owner: node, ...details, ...lack }
  }

  async #settleDoubt(workload: WorkloadId, signal: AbortSignal | undefined): Promise<void> {
    const node = this.#inDoubt.get(workload)
    if (node === undefined) return
    const epoch = await this.#parts.calls.call(node, { kind: 'find', workload, isStarting: true }, signal).catch((cause: unknown) => {
      signal?.throwIfAborted()
      throw nameTaken(workload, `it was sent to ${node}, which does not say whether it runs there; wait for ${node}`, cause)
    })
    if (v.is(Epoch, epoch)) throw nameTaken(workload, `it is on ${node}; end it there`)
    this.#inDoubt.delete(workload)
  }
}
