// Empties a host, and brings its machines back. The group's store says which belong there, and the fleet knows the jobs that
// are under way, so any later process can finish the work.
import { randomUUID } from 'node:crypto'
import { type FleetClient, isFleetError, type MigrationProgress, type OptionsOf } from '@dwcp/client'

const MOVES_AT_ONCE = 2

const prefixOf = (host: string): string => `maintenance/${host}/`
/** Each order has a key of its own, which begins with the host so that a later process knows the job. */
const keyFor = (host: string): string => prefixOf(host) + randomUUID()

/** Moves all machines off a host, and closes it to new ones. Afterwards it may be switched off. */
export async function emptyHost(fleet: FleetClient, host: string, signal: AbortSignal): Promise<void> {
  await finishJobs(fleet, host, signal)
  const node = fleet.nodes.get(host)
  const names = (await node.workloads({ signal })).map(({ id }) => id)
  for (const name of names) await fleet.call('kv.put', { key: prefixOf(host) + name }, { signal })
  await fewAtOnce(names, signal, (name) => move(fleet, name, 'auto', { key: keyFor(host), expectedNode: host, signal }))
  // The drain takes the replicas and the snapshots away, and whatever has come meanwhile.
  const { stayed, copies } = await node.drain({ key: keyFor(host), signal })
  const left = [...stayed.map(({ workload, reason }) => `${workload} (${reason})`), ...copies.map((name) => `a replica of ${name}`)]
  if (left.length > 0) throw new Error(`${host} still has ${left.join(', ')}`)
  console.log(`${host} is empty`)
}

/** Opens a host again, and moves back what `emptyHost` has taken from it, also if that was cancelled. */
export async function refillHost(fleet: FleetClient, host: string, signal: AbortSignal): Promise<void> {
  await fleet.nodes.get(host).undrain({ signal })
  await finishJobs(fleet, host, signal)
  const prefix = prefixOf(host)
  // Each answer is one page of the keys that are left.
  for (let isMore = true; isMore;) {
    const page = await fleet.call('kv.range', { prefix }, { signal })
    const names = page.entries.map(({ key }) => key.slice(prefix.length))
    await fewAtOnce(names, signal, async (name) => {
      await move(fleet, name, host, { key: keyFor(host), signal })
      await fleet.call('kv.delete', { key: prefix + name }, { signal })
    })
    isMore = page.isMore
  }
  console.log(`${host} has its machines back`)
}

/** Waits for the jobs that an earlier process has ordered for this host, which have gone on without it. Ctrl-C cancels them too. */
async function finishJobs(fleet: FleetClient, host: string, signal: AbortSignal): Promise<void> {
  const running = await fleet.jobs.list({ state: 'running', signal })
  const own = running.filter(({ key }) => key?.startsWith(prefixOf(host))).map(({ id }) => fleet.jobs.get(id))
  try {
    for (const job of own) {
      const { id, kind, workload = host, state } = await job.wait({ signal })
      console.log(`the ${kind} of ${workload} from an earlier start has ended: ${state} (job ${id})`)
    }
  } finally {
    if (signal.aborted) await Promise.all(own.map((job) => job.cancel()))
  }
}

async function move(fleet: FleetClient, name: string, target: string, order: OptionsOf<'fleet-migrate', 'to'>): Promise<void> {
  const { signal } = order
  const machine = fleet.machines.get(name)
  // A move that was cancelled may still be ending.
  const status = await machine.waitFor(['running', 'sleeping', 'degraded', 'paused', 'stopped', 'ended'], { signal, timeoutMs: 120_000 })
  if (status === 'ended') return console.log(`${name} exists no more`)
  try {
    const { to, pausedMs, isUnmeasured } = await machine.migrate(target, { ...order, exceedDowntime: true, onProgress: progressOf(name) })
    console.log(`${name} is on ${to}${isUnmeasured ? '' : `, after a pause of ${Math.round(pausedMs)} ms`}`)
  } catch (error) {
    if (isFleetError(error, 'ERR_OWNERSHIP_EPOCH') && error.details['reason'] === 'other-node')
      return console.log(`${name} has left already`)
    if (!isFleetError(error, 'ERR_CORE_ADDRESS') || error.details['reason'] !== 'already-there') throw error
    console.log(`${name} is on ${target} already`)
  }
}

/** Prints a line for each phase, and one a second within it. */
function progressOf(name: string): (progress: MigrationProgress) => void {
  let last = { phase: '', atMs: 0 }
  return ({ phase, ackedBytes }) => {
    if (phase === last.phase && Date.now() - last.atMs < 1000) return
    last = { phase, atMs: Date.now() }
    console.log(`  ${name}: ${phase}, ${(ackedBytes / 2 ** 20).toFixed(1)} MiB sent`)
  }
}

/** Does the work for each name. One that fails holds up no other. */
async function fewAtOnce(names: readonly string[], signal: AbortSignal, work: (name: string) => Promise<void>): Promise<void> {
  const waiting = names.values()
  const failures: string[] = []
  const workOff = async (): Promise<void> => {
    for (const name of waiting) await work(name).catch((error: unknown) => failures.push(`${name}: ${String(error)}`))
  }
  await Promise.all(Array.from({ length: MOVES_AT_ONCE }, workOff))
  signal.throwIfAborted()
  if (failures.length > 0) throw new Error(failures.join('\n'))
}
