import { withoutUndefined } from '@dwcp/base'
import type { DwcpNode, MigrateOptions } from '@dwcp/core'
import { parseAddress } from '../address.js'
import { isAmount, isCount, isFlag, isString, isText, optionalArgument, text } from '../control/arguments.js'
import { type ControlHandler, isRecord } from '../control/serve.js'
import { loadProgram } from '../program-source.js'

/** Progress is reported at most this often, since nobody can read it faster. A change of phase is always reported. */
const PROGRESS_EVERY_MS = 40

/** How far the forecast of each link looks ahead. */
const FORECAST_MS = 10_000

/** The operations of a running node that other shells can call. */
export function nodeOperations(node: DwcpNode): Readonly<Record<string, ControlHandler>> {
  return {
    status: async () => ({
      id: node.id,
      pid: process.pid,
      address: node.address,
      workloads: node.workloads(),
      links: node.links().map((link) => ({ ...link, forecast: node.forecast(link.peer, { horizonMs: FORECAST_MS }) })),
      flags: node.flags(),
    }),

    async run(args) {
      const { module, name } = await loadProgram(text(args, 'program'))
      const seed = optionalArgument(args, 'seed', isCount)
      const on = optionalArgument(args, 'on', isText)
      const demand = optionalArgument(args, 'demand', isRecordOf(isAmount))
      const nodeLabels = optionalArgument(args, 'nodeLabels', isRecordOf(isString))
      return node.run(module, { id: optionalArgument(args, 'id', isText) ?? name, ...withoutUndefined({ seed, on, demand, nodeLabels }) })
    },

    async migrate(args, { signal, emit }) {
      const to = text(args, 'to')
      const downtimeMs = optionalArgument(args, 'downtimeMs', isAmount)
      const maxRounds = optionalArgument(args, 'maxRounds', isCount)
      let phase = ''
      let lastMs = 0
      const options: MigrateOptions = {
        ...withoutUndefined({ downtimeMs, maxRounds }),
        exceedDowntime: optionalArgument(args, 'exceedDowntime', isFlag) ?? false,
        signal,
        onProgress(progress) {
          const nowMs = performance.now()
          if (progress.phase === phase && nowMs - lastMs < PROGRESS_EVERY_MS) return
          phase = progress.phase
          lastMs = nowMs
          emit(progress)
        },
      }
      return node.migrate(text(args, 'workload'), to.includes(':') ? parseAddress(to, '--to') : to, options)
    },

    async end(args) {
      await node.end(text(args, 'workload'), optionalArgument(args, 'reason', isText) ?? 'ended by its operator')
    },
  }
}

function isRecordOf<T>(is: (value: unknown) => value is T): (value: unknown) => value is Readonly<Record<string, T>> {
  return (value): value is Readonly<Record<string, T>> => isRecord(value) && Object.values(value).every(is)
}
