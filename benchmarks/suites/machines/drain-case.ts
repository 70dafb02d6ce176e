import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type GuestLab, openGuestLab, startGuestClient } from '@dwcp/cli/internal/guest'
import type { DrainOptions, DrainReport } from '@dwcp/core'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { openWanLab, type WanLab } from '../../wanlab/lab.js'
import type { WanSide } from '../../wanlab/place.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { closeAll } from '../migration/open-case.js'
import { LateWatch } from '../wan/late.js'
import { contendersOf } from './bare-cases.js'
import { startNodeProcess } from './dwcp-mover.js'
import { holdMemory, TOUCH_METRICS } from './held-memory.js'
import type { MovableMachine } from './mover.js'
import { linkMiB } from './moves-case.js'
import { measurePreparing, PREPARING_METRICS } from './preparing.js'
import { qemuMover } from './qemu-mover.js'
import { type MachineRecipe, type SavedMachine, savedMachine } from './saved-machine.js'

interface Guests {
  /** The network of each guest. */
  readonly labs: readonly GuestLab[]
  readonly machine: SavedMachine
  readonly wan: WanLab
}

/** Side a, on which all guests run. */
interface Host {
  readonly nodePids: readonly number[]
  readonly prepare?: () => Promise<unknown>
  /** Resolves when all guests run on side b. */
  empty(): Promise<unknown>
}

/** One way to empty a host. What must be closed after the run is pushed to `stack`. */
interface Way {
  readonly name: string
  readonly ours: boolean
  start(guests: Guests, stack: AsyncDisposable[]): Promise<Host>
}

const GUESTS = 4
const MIB = 2 ** 20
/** The clients work before the moves and after them, since the emulator must translate a guest's code again in each new process. */
const WATCH_MS = { before: 2_000, after: 1_000, short: 200 } as const
const METRICS: readonly Metric[] = [
  ...Object.entries({ time: 'ms', bytes: 'MiB', 'longest wait': 'ms' }).map(
    ([name, unit]): Metric => ({ name, unit, better: 'lower', exact: false }),
  ),
  ...PREPARING_METRICS,
  ...TOUCH_METRICS,
]

const byDrain: Way = {
  name: 'dwcp',
  ours: true,
  async start({ labs, machine, wan }, stack) {
    const nodes = { a: startNodeProcess({ wan }, 'a'), b: startNodeProcess({ wan }, 'b') }
    stack.push(nodes.a, nodes.b)
    const directory = labs[0]?.directory ?? ''
    const folder = join(directory, 'machines')
    const define = async (args: readonly string[]): Promise<void> => {
      for (const [index, lab] of labs.entries()) {
        const { definition } = await lab.define({ ...machine.guest, args })
        await writeFile(join(folder, `guest${index}.json`), JSON.stringify(definition))
      }
    }
    await define(machine.loadArgs)
    const open = (id: WanSide, seeds: readonly string[]): Promise<string> => {
      const place = { id, dataDirectory: join(directory, id), machines: folder, listen: { host: wan.address(id), port: 0 } }
      return nodes[id].ask({ method: 'open', argument: { ...place, plaintext: 'trusted-network', carriers: [], join: seeds } })
    }
    await open('b', [await open('a', [])])
    await Promise.all(labs.map((_, index) => nodes.a.ask({ method: 'run', argument: `guest${index}` })))
    await define([])
    const drain = async (argument: DrainOptions, outcome: 'prepared' | 'moved'): Promise<void> => {
      const report = await nodes.a.ask<DrainReport>({ method: 'drain', argument })
      if (report[outcome]?.length !== labs.length) throw new Error(`the drain has not ${outcome} all guests: ${JSON.stringify(report)}`)
    }
    return {
      nodePids: [nodes.a.pid, nodes.b.pid],
      prepare: () => drain({ prepare: true }, 'prepared'),
      empty: () => drain({}, 'moved'),
    }
  },
}

function byQemu(atOnce: number): Way {
  const mover = qemuMover('multifd with zstd, 2 channels')
  return {
    name: `${mover.name}, ${atOnce} at a time`,
    ours: false,
    async start({ labs, ...stage }, stack) {
      const waiting: MovableMachine[] = await Promise.all(labs.map((lab) => mover.start({ ...stage, lab })))
      stack.push(...waiting)
      const work = async (): Promise<void> => {
        while (waiting.length > 0) await waiting.pop()?.move('a', 'b')
      }
      return { nodePids: [], empty: () => Promise.all(Array.from({ length: atOnce }, work)) }
    },
  }
}

/** Takes four guests off a host, each while its client works: by a drain that was prepared, and by QEMU's whole moves. */
export function drainCase(name: string, recipe: MachineRecipe, link: WanSettings): Case {
  return {
    name,
    metrics: METRICS,
    // Each run has new processes, so there is nothing to warm up.
    warmups: 0,
    async open(context) {
      const run = { machine: await savedMachine(recipe), link, late: new LateWatch(context), short: context.short }
      const kind = `${GUESTS} guests of ${recipe.memoryMiB} MiB, each with ${recipe.records} records of 1 KiB in Redis, of which 100 change each second`
      return {
        data: { kind, bytes: GUESTS * recipe.memoryMiB * MIB },
        contenders: contendersOf([byDrain, byQemu(GUESTS), byQemu(1)], (way) => measureRun(way, run)),
        [Symbol.asyncDispose]: () => run.late[Symbol.asyncDispose](),
      }
    },
  }
}

async function measureRun(
  way: Way,
  {
    late,
    link,
    machine,
    short,
  }: { readonly machine: SavedMachine; readonly link: WanSettings; readonly late: LateWatch; readonly short: boolean },
): Promise<Measurement> {
  await using wan = await openWanLab(link)
  const stack: AsyncDisposable[] = []
  await using _stack = { [Symbol.asyncDispose]: () => closeAll(stack) }
  const labs = await Promise.all(Array.from({ length: GUESTS }, () => openGuestLab()))
  stack.push(...labs)
  const host = await way.start({ labs, machine, wan }, stack)
  await using memory = holdMemory(GUESTS * machine.memoryMiB * MIB)
  const bootIds = async (): Promise<string> => (await Promise.all(labs.map((lab) => lab.bootId()))).join()
  const booted = await bootIds()
  const clients = await Promise.all(labs.map((lab) => startGuestClient(lab.redisPort, machine)))
  using _clients = { [Symbol.dispose]: () => clients.forEach((client) => client[Symbol.dispose]()) }
  const takeLongestWaitMs = (): number => Math.max(...clients.map((client) => client.takeLongestWaitMs()))
  await delay(short ? WATCH_MS.short : WATCH_MS.before)
  const touches = await memory.offer()
  const preparing = host.prepare && (await measurePreparing(host.prepare, { ...host, wan, short, takeLongestWaitMs }))
  const measurement = await late.during(wan, async () => {
    takeLongestWaitMs()
    const beganMs = performance.now()
    await host.empty()
    const time = performance.now() - beganMs
    await Promise.all([...clients.map((client) => client.answers(1)), delay(short ? WATCH_MS.short : WATCH_MS.after)])
    return { time, 'longest wait': takeLongestWaitMs(), bytes: await linkMiB(wan) }
  })

  const wrong = await Promise.all(clients.map(async (client) => (await client.checkRecords()) + client.wrong))
  if (wrong.some((count) => count > 0)) throw new Error(`the guests have ${wrong.join(', ')} wrong answers and records`)
  if ((await bootIds()) !== booted) throw new Error('a guest has booted again')
  return { ...measurement, ...preparing, ...touches }
}
