import { withoutUndefined } from '@dwcp/base'
import type { DwcpNode, FleetLinkStatus, FleetMember, FleetWorkload } from '@dwcp/core'
import { isAmount, isFlag, optionalArgument, text } from '../control/arguments.js'
import type { ControlHandler } from '../control/serve.js'

/** The fleet as the node `self` sees it. */
export interface FleetView {
  readonly name: string
  readonly self: string
  readonly nodes: readonly FleetMember[]
  readonly workloads: readonly FleetWorkload[]
  readonly links: readonly FleetLinkStatus[]
}

/** Changes often come in bursts, for which one view is sent. */
const COLLECT_MS = 50

/** The operations on a node's fleet that other shells can call. */
export function fleetOperations({ fleet, id }: DwcpNode): Readonly<Record<string, ControlHandler>> {
  const view = (): FleetView => ({ name: fleet.name, self: id, nodes: fleet.nodes(), workloads: fleet.workloads(), links: fleet.links() })
  return {
    fleet: async () => view(),

    async 'fleet-watch'(_args, { signal, emit }) {
      let timer: NodeJS.Timeout | undefined
      const send = (): void => {
        timer = undefined
        emit(view())
      }
      send()
      try {
        for await (const _ of fleet.changes({ signal })) timer ??= setTimeout(send, COLLECT_MS)
      } finally {
        clearTimeout(timer)
      }
    },

    'fleet-migrate'(args, { signal }) {
      const downtimeMs = optionalArgument(args, 'downtimeMs', isAmount)
      const exceedDowntime = optionalArgument(args, 'exceedDowntime', isFlag)
      return fleet.migrate(text(args, 'workload'), text(args, 'to'), { signal, ...withoutUndefined({ downtimeMs, exceedDowntime }) })
    },
  }
}
