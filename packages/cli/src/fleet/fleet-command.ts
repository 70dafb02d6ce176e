import { writeAddress } from '@dwcp/base'
import type { FleetMember, FleetWorkload } from '@dwcp/core'
import type { Command } from 'commander'
import { listenForInterruption } from '../interruption.js'
import { addDirectoryFlag } from '../node/node-flags.js'
import { outputFor } from '../output.js'
import { formatTable, right } from '../table.js'
import { formatBytes } from '../units.js'
import type { FleetView } from './operations.js'
import { isFleetView, reachFleet } from './reach-fleet.js'

interface FleetFlags {
  readonly dir: readonly string[]
  readonly watch?: boolean
  readonly json?: boolean
}

const CLEAR_SCREEN = '\u001b[H\u001b[2J'

export function addFleetCommand(program: Command): void {
  addDirectoryFlag(program.command('fleet'))
    .summary('list the nodes and workloads of the whole fleet')
    .description('Lists the nodes of the fleet with their state and free room, and what runs where, as a node of this user sees them.')
    .option('--watch', 'print the lists again whenever they change, until Ctrl-C')
    .option('--json', 'print one JSON object; with --watch, one on each line')
    .action(async ({ dir, watch = false, json = false }: FleetFlags) => {
      using interruption = listenForInterruption()
      const { signal } = interruption
      const output = outputFor(json)
      let shown = ''
      const print = (view: FleetView): void => {
        output.record(view)
        const text = fleetLines(view).join('\n')
        if (text !== shown) output.line(`${watch && output.live ? CLEAR_SCREEN : shown && '\n'}${text}`)
        shown = text
      }
      const { caller, view } = await reachFleet(dir)
      try {
        if (watch) await caller.call('fleet-watch', {}, { signal, onEvent: (event) => isFleetView(event) && print(event) })
        else print(view)
      } catch (error) {
        if (!signal.aborted) throw error
      } finally {
        caller.close()
      }
    })
}

function fleetLines({ name, self, nodes, workloads }: FleetView): readonly string[] {
  const lines = [
    `fleet ${name}, as ${self} sees it: ${nodes.filter(({ state }) => state === 'alive').length} of ${nodes.length} alive`,
    ...formatTable(['node', 'address', 'state', 'link', right('free cores'), right('free memory'), 'labels'], nodes.map(nodeRow)),
    '',
    ...(workloads.length === 0
      ? ['no workloads']
      : formatTable(['workload', 'node', right('cores'), right('memory'), ''], workloads.map(workloadRow))),
  ]
  // Names and labels come from other nodes, which must not control the terminal.
  return lines.map((line) => line.replace(/\p{Cc}/gu, '?'))
}

function nodeRow({ id, address, state, isDraining, gossips, mode, capacity, free, labels }: FleetMember): readonly string[] {
  const hasRoom = state !== 'gone' && free !== undefined && capacity !== undefined
  return [
    id,
    address === undefined ? '—' : writeAddress(address),
    `${state}${isDraining ? ', draining' : ''}${gossips ? '' : ', older version'}`,
    mode === undefined || state === 'gone' ? '—' : mode,
    hasRoom ? `${free.cpuMilli / 1000} of ${capacity.cpuMilli / 1000}` : '—',
    hasRoom ? `${formatBytes(free.memoryBytes)} of ${formatBytes(capacity.memoryBytes)}` : '—',
    Object.entries(labels)
      .map((pair) => pair.join('='))
      .join(','),
  ]
}

function workloadRow({ id, node, demand: { cpuMilli, memoryBytes }, migration }: FleetWorkload): readonly string[] {
  const moving = migration === undefined ? '' : `moving to ${migration.to}: ${migration.phase}`
  return [id, node, cpuMilli > 0 ? String(cpuMilli / 1000) : '—', memoryBytes > 0 ? formatBytes(memoryBytes) : '—', moving]
}
