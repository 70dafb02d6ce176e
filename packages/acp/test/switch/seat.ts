import { type LogPartition, silentLogger } from '@dwcp/interface'
import type { GroupOptions } from '../../src/group/epochs/group-options.ts'
import { joinGroup } from '../../src/group/epochs/join-group.ts'
import type { Group } from '../../src/group/group.ts'
import type { Checker } from './checker.ts'
import type { Disk } from './disk.ts'
import type { Network } from './network.ts'
import { JumpingClock, type Timeline } from './timeline.ts'

export interface World {
  readonly timeline: Timeline
  readonly network: Network
  readonly checker: Checker
  readonly options: Omit<GroupOptions, 'transport' | 'storage'>
  note(text: string): void
  fail(reason: unknown): void
}

export interface Process {
  readonly group: Group
  readonly log: LogPartition
}

/** One member, with the processes that run on its disk one after the other. */
export class Seat {
  readonly id: string
  readonly disk: Disk
  readonly #world: World
  /** Ends the calls that wait. */
  readonly #calls = new Set<() => void>()
  clock: JumpingClock
  process: Process | undefined

  constructor(id: string, disk: Disk, world: World) {
    this.id = id
    this.disk = disk
    this.#world = world
    this.clock = new JumpingClock(world.timeline)
  }

  async start(): Promise<void> {
    const { checker, fail, network, note, options, timeline } = this.#world
    const { id } = this
    const clock = new JumpingClock(timeline)
    this.clock = clock
    const isAlive = (): boolean => !clock.isStopped
    const warn = (fields: object, message: string): void => {
      if (isAlive()) note(`"${id}" ${message} ${JSON.stringify(fields)}`)
      if (isAlive() && message.includes('of a group stops')) fail(`"${id}" stops: ${JSON.stringify(fields)}`)
    }
    const logger = { ...silentLogger, warn, error: warn }
    const group = await joinGroup({ ...options, clock, logger, transport: network.attach(id), storage: this.disk.open() })
    if (isAlive()) this.process = { group, log: group.mount('machine', checker.machine(id, isAlive)) }
  }

  /** Kills the process, and starts another one later. */
  crash(forMs: number, meanwhile?: () => void): void {
    if (this.clock.isStopped) return
    const { fail, network, note, timeline } = this.#world
    note(`"${this.id}" crashes for ${forMs} ms`)
    this.clock.isStopped = true
    this.process = undefined
    this.disk.endProcess()
    network.detach(this.id)
    for (const end of this.#calls) end()
    meanwhile?.()
    timeline.after(forMs, () => void this.start().catch(fail))
  }

  /** @returns undefined if the member is down, ends meanwhile, or takes longer than `withinMs`. */
  call<Result>(withinMs: number, use: (process: Process, signal: AbortSignal) => Promise<Result>): Promise<Result | undefined> {
    const { process } = this
    if (!process) return Promise.resolve(undefined)
    return new Promise((resolve, reject) => {
      const late = new AbortController()
      const end = (): void => {
        if (!this.#calls.delete(end)) return
        resolve(undefined)
        late.abort('late')
      }
      this.#calls.add(end)
      this.#world.timeline.after(withinMs, end)
      use(process, late.signal)
        .then(resolve, reject)
        .finally(() => this.#calls.delete(end))
    })
  }
}
