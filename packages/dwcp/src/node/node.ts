import type { State } from '@dwcp/ass'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { Broadcast } from '../broadcast.js'
import type { DurableWorkloads } from '../durable/durable-workloads.js'
import type { FlagsFile } from '../flags/flags-file.js'
import { addressOf } from '../links/network.js'
import type { Owned } from '../owned.js'
import type { FleetParts } from './node-fleet.js'
import type { NodeGroup } from './node-group.js'
import type { DwcpNode, NodeChange, NodeWorkload } from './node-options.js'
import type { NodeContext, Runtime } from './runtime.js'

interface NodeParts {
  readonly runtime: Runtime
  readonly fleet: FleetParts
  readonly state: State
  readonly flags: FlagsFile
  readonly changes: Broadcast<NodeChange>
  readonly owned: Owned
}

/** Puts the public face on the parts of a node. */
export function createNode(context: NodeContext, parts: NodeParts): DwcpNode {
  const { group, network, room } = context
  const { id } = context.options
  const { changes, flags, owned, state } = parts
  const { publisher, scheduler, view } = parts.fleet
  const { durable, migrator, table } = parts.runtime
  const requireGroup = (): NodeGroup => {
    if (group !== undefined) return group
    throw new DwcpError('ERR_CORE_NO_GROUP', `node ${id} is a member of no group: start it with "group"`)
  }
  const requireDurable = (workload: WorkloadId): DurableWorkloads => {
    const details = { workload }
    if (!durable.current?.owned(workload)) {
      scheduler.localWorkload(workload)
      throw new DwcpError('ERR_CORE_NOT_DURABLE', `${workload} is not durable: end it, and run it with "durable"`, { details })
    }
    if (migrator.phase(workload) === undefined) return durable.current
    throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${workload} is migrating; wait until that has ended`, { retryable: true, details })
  }
  const setDraining = (isDraining: boolean): void => {
    room.isDraining = isDraining
    if (!isDraining) durable.current?.keepers?.stopDraining()
    publisher.publish()
  }
  const closing = new AbortController()
  let closed: Promise<void> | undefined
  const close = (): Promise<void> => {
    closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${id} is closing`))
    closed ??= owned.close()
    return closed
  }

  return {
    id,
    get address() {
      return addressOf(network.transport)
    },
    fleet: {
      name: network.fleet,
      nodes: () => view.nodes(),
      workloads: () => view.workloads(),
      links: () => view.links(),
      changes: (options) => view.changes.listen(options),
      migrate: (workload, to, options = {}) => scheduler.migrateAnywhere(workload, to, options),
      setDraining,
    },
    state,
    get group() {
      return requireGroup().group
    },
    get ownership() {
      return requireGroup().ownership
    },
    get kv() {
      return requireGroup().kv
    },
    run: (module, options = {}) => scheduler.run(module, options),
    workload(workload) {
      const found = table.find(workload)
      const migrate: NodeWorkload['migrate'] = (to, options = {}) => scheduler.migrate(workload, to, options)
      return found && Object.assign(found, { migrate })
    },
    migrate: (workload, to, options = {}) => scheduler.migrate(workload, to, options),
    async end(workload, reason = 'ended by its operator') {
      if (durable.current?.owned(workload)) return requireDurable(workload).end(workload, reason)
      scheduler.localWorkload(workload)
      await table.end(workload, reason)
    },
    async revive(workload) {
      await requireDurable(workload).revive(workload)
      return table.status(workload)
    },
    async upgrade(workload, module) {
      await requireDurable(workload).upgrade(workload, module)
      return table.status(workload)
    },
    async drain(options = {}) {
      const { only = 'durable', timeoutMs = 0 } = options
      if (only !== 'durable') throw new RangeError(`only must be 'durable', or be left out`)
      if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs is ${timeoutMs}: give 0 or more`)
      const wasDraining = room.isDraining
      setDraining(true)
      try {
        const { Drain } = await import('./drain.js')
        return await new Drain({ ...context, ...parts.runtime, scheduler, closing: closing.signal }, options).run()
      } catch (error) {
        setDraining(wasDraining)
        throw error
      }
    },
    workloads: () => table.statuses(),
    links: (peer) => network.links.status(peer),
    forecast: (peer, options) => network.advisor.forecast(peer, options),
    flags: () => flags.status,
    changes: (options) => changes.listen(options),
    close,
    [Symbol.asyncDispose]: close,
  }
}
