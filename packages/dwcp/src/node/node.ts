import { isAnyArrayBuffer } from 'node:util/types'
import type { State } from '@dwcp/ass'
import { checkBoolean, checkBytes, checkInteger, checkString, LinkedAbort, refuseUnknown, SharedAbort } from '@dwcp/base'
import { type Address, DwcpError, encodeEnding, type HostedWorkload, type NodeId, type WorkloadId } from '@dwcp/interface/internal'
import type { MigrateOptions } from '@dwcp/migration'
import { checkMigrateOptions } from '@dwcp/migration/internal/host'
import type { Requester } from '../client/requester.js'
import type { FleetMigrationReport, NodeMigrationReport, PrepareOptions } from '../fleet/fleet-types.js'
import { kindOrDefault } from '../kinds/kind-names.js'
import { asRunnable, type Runnable } from '../kinds/run-spec.js'
import { addressOf } from '../links/network.js'
import { type InlineParts, isMachineSpec, runMachine } from '../machines/inline-machines.js'
import { SameImage } from '../machines/same-image.js'
import { createProgramClient } from '../programs/calls/program-client.js'
import type { ShardRouter } from '../programs/calls/shard-router.js'
import { isLaterShard, MAX_SHARDS } from '../programs/calls/shards.js'
import { joinReports } from '../programs/calls/upgrade-reports.js'
import { handOverAccess } from '../programs/durable/hand-over-access.js'
import { envOfModule } from '../programs/settings/module-settings.js'
import { ShardOrders } from '../programs/shard-orders.js'
import { requireKeptOptions } from '../scheduling/kept-options.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import { traitsOf } from '../workloads/owned-programs.js'
import { shardCountOf, shardedModule } from '../workloads/shard-count.js'
import { notNowError } from '../workloads/stopped.js'
import type { DrainReport } from './drain-types.js'
import { fleetCommands } from './fleet-commands.js'
import { refuseUnknownOfRun } from './known-options.js'
import {
  checkDrainOptions,
  checkForecast,
  checkLinkMode,
  checkListening,
  checkRunOptions,
  checkTarget,
  refuseDryRun,
} from './node-arguments.js'
import type { FleetParts } from './node-fleet.js'
import type { NodeGroup } from './node-group.js'
import type { DwcpNode, Movable, NodeWorkload } from './node-options.js'
import { envAndLogs, type ProgramParts, runWithEnv } from './node-programs.js'
import type { NodeOperations } from './operation-types.js'
import type { NodeContext, Runtime } from './runtime.js'

interface NodeParts {
  readonly requester: Requester
  readonly router: ShardRouter
  readonly runtime: Runtime
  readonly fleet: FleetParts
  readonly operations: NodeOperations
  readonly programs: ProgramParts
  readonly state: State
  readonly backups: DwcpNode['backups']
  readonly close: () => Promise<void>
}

/** Makes the public `DwcpNode` from the parts of a node. */
export function createNode(context: NodeContext, parts: NodeParts): DwcpNode {
  const { changes, closing, flags, group, kinds, network, room } = context
  const { id } = context.options
  const { close, operations, state } = parts
  const { mover, publisher, starter, statuses, view } = parts.fleet
  const { durable, migrator, table } = parts.runtime
  const requireGroup = (): NodeGroup => {
    if (group !== undefined) return group
    throw new DwcpError('ERR_CORE_NO_GROUP', `node ${id} is a member of no group: start it with "group"`)
  }
  const requireDurable = (workload: WorkloadId, capability: 'durable' | 'upgrade'): void => {
    checkString('workload', workload)
    const details = { workload }
    if (!table.isDurable(workload)) {
      mover.localWorkload(workload)
      kinds.requireCapability(room.needsOf(workload).kind, capability)
      throw new DwcpError('ERR_CORE_NOT_DURABLE', `${workload} is not durable: end it, and run it with "durable"`, { details })
    }
    if (migrator.phase(workload) === undefined) return
    throw notNowError('ERR_MIGRATION_IN_PROGRESS', workload, table.status(workload).status)
  }
  /** Ends the drains that are under way, since an open node would get workloads for as long as they move some away. */
  let undone = new SharedAbort()
  const setDraining = (isDraining: boolean): void => {
    checkBoolean('isDraining', isDraining)
    if (!isDraining) undone.abort(new DwcpError('ERR_CORE_CANCELLED', `the drain of ${id} was undone: it takes workloads and copies again`))
    if (!isDraining) undone = new SharedAbort()
    room.isDraining = isDraining
    if (isDraining) void migrator.dropStandbys('it is draining')
    else durable.current?.keepers?.stopDraining()
    publisher.publish()
  }
  /** Lets a call fail with `ERR_CORE_CLOSED` if the node is closed already. */
  const whileOpen = async <T>(call: () => Promise<T>): Promise<T> => {
    closing.throwIfAborted()
    return call()
  }
  const orders = fleetCommands(operations)
  const isAway = (workload: WorkloadId): boolean => {
    const last = table.location(workload)?.owner ?? view.workloadsOfGone().find((each) => each.id === workload)?.node
    return last !== undefined && !view.isMember(last)
  }
  const shards = new ShardOrders({
    starter,
    router: parts.router,
    orders: fleetCommands(operations, `node:${id}`),
    isAway,
    sourceOf(shard) {
      const told = statuses.published().find((one) => one.id === shard)
      return traitsOf(table.find(shard) ?? {}).source ?? told?.durable?.program?.split(';source=')[1]
    },
    tryUpgrade: (workload, module) =>
      operations.call('upgrade', { workload, module: Buffer.from(module).toString('base64'), dryRun: true }, { user: `node:${id}` }),
  })
  const call: NodeOperations['call'] = (...args) => parts.operations.call(...args)
  const sameImage = new SameImage(context.options.dataDirectory, { call, rules: context.rules })
  const requireKept: InlineParts['requireKept'] = (...args) =>
    requireKeptOptions({ self: id, calls: parts.fleet.calls, durable, room, rules: context.rules, table, view }, ...args)
  const start: InlineParts['run'] = async (what, options) => {
    const started = await run(what, options)
    if (started.isNew !== false) return started
    await requireKept({ id: started.id, owner: started.owner ?? id }, options)
    return sameImage.require(started, what, options)
  }
  const countOf = (workload: WorkloadId): number => shardCountOf(table.find(workload)) ?? 1
  function migrate(workload: WorkloadId, to: NodeId | Address, options: PrepareOptions): Promise<FleetMigrationReport>
  function migrate(workload: WorkloadId, to: NodeId | Address, options?: MigrateOptions): Promise<NodeMigrationReport>
  async function migrate(
    workload: WorkloadId,
    to: NodeId | Address,
    options: MigrateOptions & { readonly prepare?: boolean } = {},
  ): Promise<FleetMigrationReport> {
    checkString('workload', workload)
    checkTarget(to)
    checkMigrateOptions(options)
    refuseDryRun(options)
    refuseUnknown('migrate', options, ['downtimeMs maxRounds exceedDowntime prepare signal onProgress'])
    checkBoolean('prepare', options.prepare ?? false)
    if (!options.prepare) return whileOpen(() => mover.migrate(workload, to, options))
    if (options.downtimeMs !== undefined || options.maxRounds !== undefined || options.exceedDowntime)
      throw new RangeError('a preparation stops nothing: give the downtime and the rounds to the move that follows it')
    return whileOpen(() => mover.prepare(workload, to, options))
  }
  function workloadOf(workload: WorkloadId, kind: string): (HostedWorkload & Movable) | undefined
  function workloadOf(workload: WorkloadId): NodeWorkload | undefined
  function workloadOf(workload: WorkloadId, kind?: string): (HostedWorkload & Movable) | undefined {
    // A name that is missing finds nothing.
    checkString('id', workload ?? '')
    const found = kindOrDefault(room.needsOf(workload).kind) === kindOrDefault(kind) ? table.find(workload) : undefined
    const movable: Movable = { migrate: (to, options) => migrate(workload, to, options) }
    return found && Object.assign(found, movable)
  }
  const { env, logs } = envAndLogs(operations, parts.programs)
  const run = async (what: Runnable, options: RunOptions = {}): Promise<StartedWorkload> => {
    const count = options.shards ?? 1
    checkInteger('shards', count, { min: 1, max: MAX_SHARDS })
    return whileOpen(() => (count > 1 ? shards.run(what, count, options) : starter.run(what, options)))
  }

  return {
    id,
    get address() {
      return addressOf(network.transport)
    },
    fleet: {
      name: network.fleet,
      nodes: (only) => (only === undefined ? view.nodes() : view.named(only)),
      nodeCounts: () => ({ alive: view.count('alive') + 1, suspect: view.count('suspect'), gone: view.count('gone') }),
      workloads: () => statuses.published(),
      workloadsOfGone: () => view.workloadsOfGone().map((one) => ({ id: one.id, node: one.node })),
      off: () => statuses.off(),
      snapshotHolders: () => view.snapshots().map(({ node, workload }) => ({ workload, node })),
      links: () => view.links(),
      relayed: () => view.relayed(),
      unreachable: () => view.unreachable(),
      reportedProblems: () => view.warnings(),
      changes: (options) => view.changes.listen(checkListening(options)),
      ...orders,
      setDraining,
      supports: (member, feature) => view.supports(member, feature),
    },
    operations: {
      list: () => operations.list(),
      call: (...args) => whileOpen(() => operations.call(...args)),
      add: (added) => operations.add(added),
      onChange: (listener) => operations.onChange(listener),
    },
    state,
    backups: parts.backups,
    images: parts.programs.images,
    rules: context.rules,
    obey: (rules) => context.rules.obey(rules),
    reportProblems: (find) => context.warnings.add(find),
    handOvers: handOverAccess({ ...context, ...parts.runtime, ...parts.fleet }),
    usageOf(workload) {
      const program = workloadOf(workload)
      return program && context.counter.meters.usage(program)
    },
    addMigrationTarget: (target) => parts.fleet.targets.add(target),
    get group() {
      return requireGroup().group
    },
    get ownership() {
      return requireGroup().ownership
    },
    get kv() {
      return requireGroup().kv
    },
    async run(given, options = {}) {
      checkRunOptions(options)
      refuseUnknownOfRun(given, options)
      const what = asRunnable(given)
      if (options.env) return runWithEnv(what, options, { env, run: start })
      return isMachineSpec(what)
        ? runMachine({ self: id, rules: context.rules, view, run: start, call, requireKept }, what, options)
        : start(what, options)
    },
    env,
    logs,
    workload: workloadOf,
    migrate,
    request: (workload, payload, options) => whileOpen(() => parts.requester.request(workload, payload, options)),
    ...createProgramClient(parts.router, context.clock),
    async prefetch(workload, to, options = {}) {
      checkString('workload', workload)
      checkTarget(to)
      checkMigrateOptions(options)
      refuseDryRun(options)
      refuseUnknown('prefetch', options, ['signal onProgress'])
      return whileOpen(() => mover.prefetch(workload, to, options))
    },
    stop: (workload, options) => whileOpen(() => orders.stop(workload, options)),
    start: (workload, options) => whileOpen(() => orders.start(workload, options)),
    async end(workload, reason = 'ended by its operator') {
      checkString('workload', workload)
      checkString('reason', reason)
      closing.throwIfAborted()
      if (table.isDurable(workload)) requireDurable(workload, 'durable')
      else mover.localWorkload(workload)
      const count = countOf(workload)
      const endFirst = () => table.end(workload, encodeEnding('ordered', reason))
      await (count === 1 || isLaterShard(workload) ? endFirst() : shards.end(workload, count, { reason, endFirst }))
    },
    async revive(workload) {
      closing.throwIfAborted()
      if (durable.current?.keepers?.isLeftOver(workload)) await durable.current.reviveLost(workload)
      else {
        requireDurable(workload, 'durable')
        await durable.current?.revive(workload)
      }
      return table.status(workload)
    },
    async upgrade(workload, module, options = {}) {
      const bytes = isAnyArrayBuffer(module) ? new Uint8Array(module) : module
      checkBytes('module', bytes)
      refuseDryRun(options)
      refuseUnknown('upgrade', options, ['isDeclared'])
      const { isDeclared = false } = options
      checkBoolean('isDeclared', isDeclared)
      closing.throwIfAborted()
      requireDurable(workload, 'upgrade')
      const count = countOf(workload)
      return shards.inTurn(workload, async () => {
        if (count > 1 && !isLaterShard(workload)) await shards.checkLater(workload, count, bytes)
        const done = shards.doneBefore(workload, count, bytes)
        const isOnlyIfOther = (shard: WorkloadId): boolean => isDeclared || done.includes(shard)
        const first = await (await durable.programs()).upgrade(
          workload,
          count > 1 ? shardedModule(workload, bytes, count) : bytes,
          isOnlyIfOther(workload),
        )
        const later = isLaterShard(workload) ? [] : await shards.upgradeLater(workload, count, bytes, isOnlyIfOther)
        const settings = first.isRepeated && !isLaterShard(workload) ? envOfModule(bytes)?.settings : undefined
        if (settings !== undefined) await env.set(workload, settings)
        const upgrade = joinReports([first.report, ...later])
        return { ...table.status(workload), ...(upgrade && { upgrade }), ...(first.note && { note: first.note }) }
      })
    },
    async drain(options = {}) {
      checkDrainOptions(options)
      refuseUnknown('drain', options, ['only prepare toUntrusted timeoutMs shutdownTimeoutMs signal onProgress'])
      closing.throwIfAborted()
      const all = { ...context, ...parts.runtime, ...parts.fleet }
      const isShutdown = options.shutdownTimeoutMs !== undefined
      const undoing = undone.signal
      using abort = new LinkedAbort(options.signal, isShutdown ? undefined : undoing)
      const drainOptions = { ...options, signal: abort.signal }
      if (options.prepare) return await new (await import('./drain.js')).Drain(all, drainOptions).prepare()
      const wasDraining = room.isDraining
      if (isShutdown) room.isHostGoingDown = true
      setDraining(true)
      try {
        const [{ Drain }, { HostShutdown }] = await Promise.all([import('./drain.js'), import('./host-shutdown.js')])
        const drain = (): Promise<DrainReport> => new Drain(all, drainOptions).run()
        return await (isShutdown ? new HostShutdown(all, drainOptions).run(drain) : drain())
      } catch (error) {
        if (isShutdown) room.isHostGoingDown = false
        // A command that has come since the drain was undone stays in force.
        if (!undoing.aborted) setDraining(wasDraining)
        throw error
      }
    },
    workloads: (only) =>
      statuses.known(only).map((status) => (countOf(status.id) > 1 ? { ...status, shards: countOf(status.id) } : status)),
    figures: () => table.names().map((name) => context.counter.meters.figures(name, table.find(name) ?? {})),
    publishedPorts: parts.fleet.doors,
    links(peer) {
      if (peer !== undefined) checkString('peer', peer)
      return network.links.status(peer)
    },
    setLinkMode(peer, mode) {
      checkLinkMode(peer, mode)
      network.links.setMode(peer, mode)
    },
    forecast(peer, options) {
      checkForecast(peer, options)
      refuseUnknown('forecast', options, ['horizonMs class'])
      return network.advisor.forecast(peer, options)
    },
    flags: () => flags.status,
    changes: (options) => changes.listen(checkListening(options)),
    close,
    [Symbol.asyncDispose]: close,
  }
}
