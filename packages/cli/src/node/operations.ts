import { withoutUndefined } from '@dwcp/base'
import type { DurableOptions, DwcpNode, MigrateOptions, StartedWorkload } from '@dwcp/core'
import { parseAddress } from '../address.js'
import { isAmount, isCount, isFlag, isString, isText, optionalArgument, text } from '../control/arguments.js'
import { type ControlArguments, type ControlHandler, isRecord } from '../control/serve.js'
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

    run: (args) => run(node, args),

    // It is an operation of its own because nodes of former versions would ignore an argument, and keep nothing on disk.
    'run-durable'(args) {
      const replicas = optionalArgument(args, 'replicas', isCount)
      const whenFewer = optionalArgument(args, 'whenFewer', (value) => value === 'wait' || value === 'go on')
      return run(node, args, withoutUndefined({ replicas, whenFewer }))
    },

    revive: (args) => node.revive(text(args, 'workload')),

    upgrade: async (args) => node.upgrade(text(args, 'workload'), (await loadProgram(text(args, 'program'))).module),

    drain(args, { signal, emit }) {
      const timeoutMs = optionalArgument(args, 'timeoutMs', isAmount)
      return node.drain({ signal, onProgress: throttle(emit, ({ moved }) => moved.length), ...withoutUndefined({ timeoutMs }) })
    },

    async migrate(args, { signal, emit }) {
      const to = text(args, 'to')
      const downtimeMs = optionalArgument(args, 'downtimeMs', isAmount)
      const maxRounds = optionalArgument(args, 'maxRounds', isCount)
      const options: MigrateOptions = {
        ...withoutUndefined({ downtimeMs, maxRounds }),
        exceedDowntime: optionalArgument(args, 'exceedDowntime', isFlag) ?? false,
        signal,
        onProgress: throttle(emit, ({ phase }) => phase),
      }
      return node.migrate(text(args, 'workload'), to.includes(':') ? parseAddress(to, '--to') : to, options)
    },

    async end(args) {
      await node.end(text(args, 'workload'), optionalArgument(args, 'reason', isText) ?? 'ended by its operator')
    },
  }
}

async function run(node: DwcpNode, args: ControlArguments, durable?: DurableOptions): Promise<StartedWorkload> {
  const { module, name } = await loadProgram(text(args, 'program'))
  const seed = optionalArgument(args, 'seed', isCount)
  const on = optionalArgument(args, 'on', isText)
  const demand = optionalArgument(args, 'demand', isRecordOf(isAmount))
  const nodeLabels = optionalArgument(args, 'nodeLabels', isRecordOf(isString))
  return node.run(module, {
    id: optionalArgument(args, 'id', isText) ?? name,
    ...withoutUndefined({ seed, on, demand, nodeLabels, durable }),
  })
}

function throttle<Progress extends object>(
  emit: (event: object) => void,
  phaseOf: (progress: Progress) => unknown,
): (progress: Progress) => void {
  let phase: unknown
  let lastMs = 0
  return (progress) => {
    const nowMs = performance.now()
    if (phaseOf(progress) === phase && nowMs - lastMs < PROGRESS_EVERY_MS) return
    phase = phaseOf(progress)
    lastMs = nowMs
    emit(progress)
  }
}

function isRecordOf<T>(is: (value: unknown) => value is T): (value: unknown) => value is Readonly<Record<string, T>> {
  return (value): value is Readonly<Record<string, T>> => isRecord(value) && Object.values(value).every(is)
}
