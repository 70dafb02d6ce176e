import type { State } from '@dwcp/ass'
import { DwcpError } from '@dwcp/interface'
import type { Broadcast } from '../broadcast.js'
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
export function createNode({ group, network, options: { id }, room }: NodeContext, parts: NodeParts): DwcpNode {
  const { changes, flags, owned, state } = parts
  const { publisher, scheduler, view } = parts.fleet
  const { table } = parts.runtime
  const requireGroup = (): NodeGroup => {
    if (group !== undefined) return group
    throw new DwcpError('ERR_CORE_NO_GROUP', `node ${id} is a member of no group: start it with "group"`)
  }
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => {
    closing ??= owned.close()
    return closing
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
      setDraining(isDraining) {
        room.isDraining = isDraining
        publisher.publish()
      },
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
      scheduler.localWorkload(workload)
      await table.end(workload, reason)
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
