import type { Command } from '../../command.js'
import type { FleetView } from '../../connection/fleet-view.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { callForPage, isFleetView, reachFleet } from '../../connection/reach-fleet.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { checkProblems } from '../../terminal/problems.js'
import { fleetLines, SHORT_LIST_MAX } from './fleet-lines.js'

interface FleetFlags extends DirectoryFlags {
  readonly watch?: boolean
  readonly check?: boolean
  readonly all?: boolean
}

export function addFleetCommand(program: Command): void {
  addDirectoryFlag(program.command('fleet'))
    .summary('list the nodes and workloads of the whole fleet')
    .description(
      'Lists the nodes of the fleet with their state and free room, what runs where, and what is wrong, as a node of this user sees them. A large fleet is summed up.',
    )
    .option('--all', 'list every node, workload and problem of a large fleet')
    .option('--watch', 'print the lists again whenever they change, until Ctrl-C')
    .option('--check', 'fail unless all is healthy')
    .conflicts('watch')
    .json('print one JSON object; with --watch, one on each line')
    .action(async ({ all = false, dir, check, watch = false }: FleetFlags, { output }: Command) => {
      using signal = listenForInterruption({ isWatching: watch })
      let shown = ''
      const print = (view: FleetView): void => {
        output.record(view)
        const lines = fleetLines(view, all)
        if (lines.join('\n') === shown) return
        if (watch && output.live) output.clear()
        else if (shown !== '') output.line()
        output.lines(lines)
        shown = lines.join('\n')
      }
      const limit = all || output.json ? undefined : SHORT_LIST_MAX
      using node = await reachFleet(dir, limit)
      const { caller, view } = node
      try {
        if (watch) {
          await callForPage(caller, 'fleet-watch', limit, { signal, onEvent: (event) => isFleetView(event) && print(event) })
        } else print(view)
        if (check) checkProblems(view.self, view.problems)
      } catch (error) {
        if (!signal.aborted) throw error
      }
    })
}
