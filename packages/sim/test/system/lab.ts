// Runs a test's own code in simulated processes.
import type * as Dgram from 'node:dgram'
import type * as Fs from 'node:fs'
import type * as Files from 'node:fs/promises'
import { createRequire } from 'node:module'
import type * as Net from 'node:net'
import type * as PerfHooks from 'node:perf_hooks'
import type * as Timers from 'node:timers'
import type * as TimerPromises from 'node:timers/promises'
import type * as Tls from 'node:tls'
import type * as Threads from 'node:worker_threads'
import type { Host } from '../../src/system/host.ts'
import { Network } from '../../src/system/network.ts'
import { type Inside, Process } from '../../src/system/process.ts'
import { Simulation } from '../../src/system/simulation.ts'

export interface Builtins {
  fs: typeof Fs
  files: typeof Files
  net: typeof Net
  tls: typeof Tls
  dgram: typeof Dgram
  threads: typeof Threads
  timers: typeof Timers
  delay: (ms: number) => Promise<void>
  now: () => number
}

function builtinsOf(require: (name: string) => unknown): Builtins {
  const names = { fs: 'fs', files: 'fs/promises', net: 'net', tls: 'tls', dgram: 'dgram', threads: 'worker_threads', timers: 'timers' }
  const modules = Object.fromEntries(Object.entries(names).map(([key, name]) => [key, require(`node:${name}`)]))
  const { performance } = require('node:perf_hooks') as typeof PerfHooks
  const { setTimeout } = require('node:timers/promises') as typeof TimerPromises
  return { ...modules, delay: setTimeout, now: () => performance.now() } as unknown as Builtins
}

export const REAL: Builtins = builtinsOf(createRequire(import.meta.url))

export interface Lab {
  simulation: Simulation
  network: Network
  a: Host
  b: Host
  /** Starts a process that stays until it is ended. */
  start(host: Host): Started
  /** Runs `task` in a new process, which stays. */
  on<Result>(host: Host, task: (node: Builtins, inside: Inside) => Result | Promise<Result>): Promise<Result>
}

interface Started {
  process: Process
  run<Result>(task: (node: Builtins, inside: Inside) => Result | Promise<Result>): Promise<Result>
}

/** Resolves to what `main` returns, or rejects with the run's failure. */
export async function inLab<Result>(main: (lab: Lab) => Promise<Result>, seed = 1): Promise<Result> {
  const simulation = new Simulation(seed)
  const network = new Network(simulation)
  const start = (host: Host): Started => {
    const process = new Process(network, host, { main: ({ globals }) => builtinsOf(globals.require).timers.setInterval(() => 0, 1e9) })
    return { process, run: (task) => process.call((inside) => task(builtinsOf(inside.globals.require), inside)) }
  }
  const lab: Lab = {
    simulation,
    network,
    a: network.addHost('a'),
    b: network.addHost('b'),
    start,
    on: (host, task) => start(host).run(task),
  }
  let result: Result | undefined
  simulation.after(3_600_000, () => simulation.fail('simulator', 'the test does not end'))
  const failure = await simulation.run(async () => void (result = await main(lab)))
  if (failure) throw failure.check === 'simulator' ? (failure.cause ?? failure) : failure
  return result as Result
}

/** The code of the error with which something fails. */
export async function codeOf(work: Promise<unknown> | (() => unknown)): Promise<string | undefined> {
  try {
    await (typeof work === 'function' ? work() : work)
    return undefined
  } catch (error) {
    return (error as { code?: string }).code
  }
}
