// The last step of `dwcp demo --vm`, and how the demo finds the guest's published ports.
import { setTimeout as delay } from 'node:timers/promises'
import type { FleetWorkload } from '@dwcp/core'
import type { DoorStatus } from '@dwcp/interface'
import { answerWith } from '../connection/call.js'
import { cliError } from '../errors.js'
import type { Output } from '../terminal/output.js'
import type { ProgressDisplay } from '../terminal/progress-display.js'
import { formatCount, formatDuration } from '../terminal/units.js'
import type { Proof } from './demo-options.js'
import type { StagedNode } from './demo-stage.js'
import type { GuestLab } from './guest/guest-lab.js'
import { connectRedis } from './guest/redis-connection.js'

/** The death of the guest's host, and what the guest has on the node that took it over. */
export interface TakeOver {
  readonly from: string
  readonly to: string
  /** The time from the kill until the guest answered again. It includes the guest's boot. */
  readonly totalMs: number
  readonly proof: Proof
}

/** The means to ask the guest, and the port on 127.0.0.1 that leads to its Redis. */
export interface Access {
  readonly guest: Pick<GuestLab, 'bootId' | 'writeFiles' | 'checkFiles'>
  readonly redisPort: number
}

interface Show {
  readonly signal: AbortSignal
  readonly output: Output
  readonly display: ProgressDisplay
}

interface Scene {
  readonly lab: GuestLab
  readonly host: StagedNode
  /** The node through which the guest is reached. */
  readonly door: StagedNode
  readonly records: number
  /** Gives the number of records that differ from what was written. */
  readonly checkRecords: (onProgress: (done: number) => void, port: number) => Promise<number>
}

const WRITES = 100
const POLL_MS = 50
const PATIENCE_MS = 120_000

/** Waits until a node publishes the guest's ports. */
export function accessThrough(
  lab: GuestLab,
  door: StagedNode,
  signal: AbortSignal,
): Promise<Access & { readonly guest: ReturnType<GuestLab['through']> }> {
  return until(`${door.id} does not publish the ports of the guest`, signal, async () => {
    const { doors } = answerWith<{ readonly doors: readonly DoorStatus[] }>(await door.caller.call('status', {}, { signal }), 'doors')
    const [redisPort, httpPort] = [6379, 80].map((wanted) => doors[0]?.ports.find(({ guestPort }) => guestPort === wanted)?.port)
    return redisPort && httpPort ? { redisPort, guest: lab.through(httpPort) } : undefined
  })
}

/** Kills the node and the QEMU of a durable guest right after its last answer, and asks the guest that a keeper boots. */
export async function killHost({ display, output, signal }: Show, { checkRecords, door, host, lab, records }: Scene): Promise<TakeOver> {
  const { guest, redisPort } = await accessThrough(lab, door, signal)
  display.begin('writing')
  await guest.syncWrites()
  const bootId = await guest.bootId(signal)
  const processes = [host.pid, ...lab.processes()]
  using before = await connectRedis(redisPort)
  for (let count = 0; count < WRITES; count++) await before.call('INCR', 'synced')
  for (const pid of processes) process.kill(pid, 'SIGKILL')
  const killedAtMs = performance.now()
  display.end()
  output.record({ event: 'killed', node: host.id })

  display.begin('taking over')
  const to = await until('the guest has not failed over to a replica', signal, async () => {
    const { workloads } = answerWith<{ readonly workloads: readonly FleetWorkload[] }>(
      await door.caller.call('fleet', {}, { signal }),
      'workloads',
    )
    return workloads.find(({ node }) => node !== host.id)?.node
  })
  display.end()
  display.begin('booting')
  const hasBooted = (await guest.bootId(signal)) !== bootId
  const totalMs = performance.now() - killedAtMs
  display.end()
  display.begin('checking the records')
  using after = await connectRedis(redisPort)
  const kept = Number(await after.call('GET', 'synced'))
  const differing = await checkRecords((done) => display.count(done, records), redisPort)
  display.end()

  const text = `${kept} of the last ${WRITES} answered writes are there; ${formatCount(records - differing)} of ${formatCount(records)} records as written`
  const takeOver = { from: host.id, to, totalMs, proof: { verified: hasBooted && kept === WRITES && differing === 0, text } }
  output.record({ event: 'taken-over', ...takeOver })
  const { bold, green, red } = output.palette
  output.line(bold(`${host.id} and its QEMU are killed`))
  output.line(
    `${takeOver.proof.verified ? green('✓') : red('✗')} ${to} has booted the guest, which answered at the same port after ${bold(formatDuration(totalMs))}`,
  )
  output.lines([text], '  ')
  output.line()
  return takeOver
}

/** @throws `ERR_CLI_CHILD` with `failure` if nothing is found in time */
async function until<Found>(failure: string, signal: AbortSignal, find: () => Promise<Found | undefined>): Promise<Found> {
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await delay(POLL_MS, undefined, { signal })) {
    const found = await find()
    if (found !== undefined) return found
  }
  throw cliError('ERR_CLI_CHILD', `${failure} within ${formatDuration(PATIENCE_MS)}`)
}
