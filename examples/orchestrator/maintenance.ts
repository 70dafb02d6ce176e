// Empties a host, and brings its machines back. The group's store says which belong there, so any later process can finish the job.
import { type FleetClient, isFleetError, type MigrationProgress } from '@dwcp/client'

const MOVES_AT_ONCE = 2

const prefixOf = (host: string): string => `maintenance/${host}/`

/** Moves all machines off a host, and closes it to new ones. Afterwards it may be switched off. */
export async function emptyHost(fleet: FleetClient, host: string, signal: AbortSignal): Promise<void> {
  const node = fleet.nodes.get(host)
  const names = (await node.workloads({ signal })).map(({ id }) => id)
  for (const name of names) await fleet.call('kv.put', { key: prefixOf(host) + name }, { signal })
  await fewAtOnce(names, signal, (name) => move(fleet, name, 'auto', signal))
  // The drain takes the replicas and the snapshots away, and whatever has come meanwhile.
  const { stayed, copies } = await node.drain({ signal })
  const left = [...stayed.map(({ workload, reason }) => `${workload} (${reason})`), ...copies.map((name) => `a replica of ${name}`)]
  if (left.length > 0) throw new Error(`${host} still has ${left.join(', ')}`)
  console.log(`${host} is empty`)
}

/** Opens a host again, and moves back what `emptyHost` has taken from it, also if that was cancelled. */
export async function refillHost(fleet: FleetClient, host: string, signal: AbortSignal): Promise<void> {
  await fleet.nodes.get(host).undrain({ signal })
  const prefix = prefixOf(host)
  // Each answer is one page of the keys that are left.
  for (let isMore = true; isMore;) {
    const page = await fleet.call('kv.range', { prefix }, { signal })
    const names = page.entries.map(({ key }) => key.slice(prefix.length))
    await fewAtOnce(names, signal, async (name) => {
      await move(fleet, name, host, signal)
      await fleet.call('kv.delete', { key: prefix + name }, { signal })
    })
    isMore = page.isMore
  }
  console.log(`${host} has its machines back`)
}

async function move(fleet: FleetClient, name: string, target: string, signal: AbortSignal): Promise<void> {
  const machine = fleet.machines.get(name)
  // A move that was cancelled may still be ending.
  const status = await machine.waitFor(['running', 'degraded', 'paused', 'stopped', 'ended'], { signal, timeoutMs: 120_000 })
  if (status === 'ended') return console.log(`${name} exists no more`)
  try {
    const { to, pausedMs } = await machine.migrate(target, { signal, exceedDowntime: true, onProgress: progressOf(name) })
    console.log(`${name} is on ${to}, after a pause of ${Math.round(pausedMs)} ms`)
  } catch (error) {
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
