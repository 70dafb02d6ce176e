// Moves under faults, for the workloads that no failover can save: those without a group, and those that are not durable.
import type { NodeHost } from './node-host.js'
import type { Run, Scene } from './run-state.js'
import type { Workload } from './workload.js'

export const MOVE_PHASES = ['preparing', 'copying', 'stopped', 'transferring', 'starting'] as const

const ONE_OWNER = 'one node runs a workload'
const TRUE_OUTCOME = 'a move tells its true outcome'
/** The states in which a node has the memory of a workload. */
const HOLDING = ['running', 'leaving', 'settling']

/** Lets the owner begin a move, and returns when that has reached the step's phase or has ended. */
export async function beginMove({ fleet, run, step, to, workload }: Scene): Promise<void> {
  const source = workload?.owners()[0]?.on
  if (workload === undefined || source === undefined || source === to || workload.move !== undefined) return
  const { id } = workload
  const { process } = source
  const cancel = new AbortController()
  const giveUp = async (): Promise<void> => cancel.abort(new Error('its caller has cancelled it'))
  workload.move = { source, cancel: () => source.call(giveUp).catch(() => undefined) }
  fleet.story.tell(`node.migrate of ${id} to ${to.name}`, source.name)
  const judge = (error: unknown): void => {
    if (source.process !== process) return
    const { code } = Object(error)
    fleet.story.tell(`the move of ${id} fails: ${String(code)} ${String(error)}`, source.name)
    if (code === 'ERR_MIGRATION_LOST' && !workload.mayBeLost)
      fleet.simulation.fail(TRUE_OUTCOME, `${id} is called lost, although no node that held it has ended`)
    const state = workload.views()[source.name]?.state
    if (code !== 'ERR_MIGRATION_LOST' && code !== 'ERR_MIGRATION_OUTCOME_UNKNOWN' && state !== 'running' && !workload.isDurable)
      fleet.simulation.fail(TRUE_OUTCOME, `the move of ${id} has failed, and it is ${state} on ${source.name}: ${String(error)}`)
  }
  await new Promise<void>((resolve) => {
    const onProgress = ({ phase }: { readonly phase: string }): void => void (phase === step.phase && resolve())
    const moved = source
      .call((node) => node.migrate(id, to.name, { exceedDowntime: true, onProgress, signal: cancel.signal }))
      .then(() => fleet.story.tell(`${id} has moved to ${to.name}`, source.name), judge)
      .then(() => {
        workload.move = undefined
        run.underWay.delete(moved)
        resolve()
      })
    run.underWay.set(moved, `the move of ${id} has not ended`)
  })
}

/** Notes which workloads the end of this node's process may take with it. Call it while the node can still be read. */
export function noteEnd({ workloads }: Run, on: NodeHost): void {
  for (const workload of [...workloads.values()].filter(({ isDurable }) => !isDurable)) {
    const state = on.peek((node) => node.workloads().find(({ id }) => id === workload.id)?.state) ?? ''
    if (!HOLDING.includes(state) && !holds(on, workload)) continue
    workload.mayBeLost = true
    workload.isServing = false
    if (state === 'running') workload.isGone = true
  }
}

/** For as long as the run lasts, demands that no two nodes run such a workload, and that none runs one which has died with its owner. */
export async function watchOwners({ fleet: { simulation }, workloads }: Run): Promise<never> {
  // It ends with the run.
  for (;;) {
    await simulation.sleep(100)
    for (const workload of workloads.values()) {
      const owners = workload.canFailOver ? [] : workload.owners().map(({ on }) => on.name)
      if (owners.length > 1) simulation.fail(ONE_OWNER, `${workload.id} runs on ${owners.join(' and ')}`)
      if (owners[0] && workload.isGone) simulation.fail(ONE_OWNER, `${workload.id} was lost with its owner, and runs on ${owners[0]}`)
    }
  }
}

/** After the faults nothing is in doubt, and a workload runs where the records say. It answers again unless it was lost. */
export function whyNotAtRest({ fleet }: Run, workload: Workload): string | undefined {
  const { id } = workload
  const views = workload.views()
  const receiver = fleet.nodes.find((node) => node.peek(() => node.moverParts?.migrator.arriving().length))
  if (receiver) return `${receiver.name} still waits for a workload`
  const runs = ({ name }: NodeHost): boolean => views[name]?.state === 'running'
  const isOpen = (node: NodeHost): boolean =>
    holds(node, workload) !== runs(node) || !['running', 'moved', 'ended'].includes(views[node.name]?.state ?? 'moved')
  const open = fleet.nodes.find(isOpen)
  if (open) return `the place of ${id} is not settled on ${open.name}: ${JSON.stringify(views)}`
  workload.isServing = fleet.nodes.some(runs)
  if (!workload.isServing && !workload.mayBeLost) return `${id} runs nowhere, although no node that held it has ended`
  workload.mayBeLost = !workload.isServing
  return undefined
}

function holds(node: NodeHost, { id }: Workload): boolean {
  const grant = node.peek(() => node.moverParts?.ownership.known(id))
  return grant?.owner === node.name && grant.ended === undefined
}
