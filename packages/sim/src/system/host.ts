import type { SeededRandom } from '../seeded-random.js'
import { Disk } from './disk.js'
import { HOME } from './file-table.js'
import type { Simulation } from './simulation.js'

/** What a host knows of each of its processes. */
export interface HostedProcess {
  readonly startedMs: number
  end(signal: string): void
  wake(): void
}

const EPOCH_MS = Date.UTC(2027, 0, 1)
const FIRST_PORT = 32_768
const PORTS = 28_232

/** One machine: its clock, its cores, its disk and its processes. */
export class Host {
  readonly simulation: Simulation
  readonly name: string
  address: string
  readonly random: SeededRandom
  readonly disk: Disk
  /** How many timers have fired here, and what was sent to it. */
  readonly counts: Record<'timers' | 'packets' | 'bytes', number> = { timers: 0, packets: 0, bytes: 0 }
  readonly processes: Map<number, HostedProcess> = new Map()
  isOn = true
  /** While it is set, no process runs. The kernel still takes connections and packets. */
  isFrozen = false
  /** While it is set, its processes wait for a core, as in a cgroup that has used up its quota. */
  isThrottled = false
  /** Counts its power cuts. What belongs to an earlier boot is gone. */
  boot = 0
  /** How far its time of day is ahead. */
  skewMs: number
  cores = 2
  /** How many threads of other programs want a core all the time. */
  hogs = 0
  /** The processor time that its processes were charged. */
  processorMs = 0
  readonly #busy: { readonly freeAtMs: number }[] = []
  #pids = 100
  #ports: number

  constructor(simulation: Simulation, name: string, address: string) {
    this.simulation = simulation
    this.name = name
    this.address = address
    this.random = simulation.random.stream(`host ${name}`)
    this.skewMs = this.random.below(400) - 200
    this.#ports = this.random.below(PORTS)
    this.disk = new Disk(simulation, this)
    for (const directory of [HOME, '/tmp']) this.disk.install(directory)
  }

  get wallMs(): number {
    return EPOCH_MS + this.skewMs + this.simulation.nowMs
  }

  nextPid(): number {
    return ++this.#pids
  }

  nextPort(): number {
    return FIRST_PORT + (this.#ports++ % PORTS)
  }

  /** Notes work that wants a core until its `freeAtMs`. @returns how many times as long it takes, because others want one too */
  takeCore(work: { readonly freeAtMs: number }): number {
    const busy = this.#busy
    let count = 0
    for (const other of busy) if (other !== work && other.freeAtMs > this.simulation.nowMs) busy[count++] = other
    busy[count++] = work
    if (busy.length > count) busy.length = count
    return Math.max(1, (count + this.hogs) / this.cores)
  }

  thaw(): void {
    this.isFrozen = false
    this.wake()
  }

  wake(): void {
    for (const process of this.processes.values()) process.wake()
  }

  /** Unlike the end of a process, this tells no peer. Set `isOn` to boot it again. */
  cutPower(): void {
    this.isOn = false
    this.boot++
    for (const process of this.processes.values()) process.end('SIGPWR')
    this.disk.cutPower()
    // As after a real boot, the numbers of processes are used again.
    this.#pids = 100
  }

  /** The files of `/proc` by which a lock tells whether its owner lives. */
  kernelFile(path: string): Uint8Array | undefined {
    if (path === '/proc/sys/kernel/random/boot_id') return Buffer.from(`boot-${this.name}-${this.boot}\n`)
    const pid = Number(/^\/proc\/(\d+)\/stat$/.exec(path)?.[1])
    const startedMs = this.processes.get(pid)?.startedMs
    return startedMs === undefined ? undefined : Buffer.from(`${pid} (node) S${' 0'.repeat(18)} ${Math.floor(startedMs / 10)} 0 0\n`)
  }
}
