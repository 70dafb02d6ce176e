import { setTimeout as delay } from 'node:timers/promises'
import { type GuestClient, openGuestLab, startGuestClient } from '@dwcp/cli/internal/guest'
import { runProgram } from '../../harness/program.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { openWanLab, type WanLab } from '../../wanlab/lab.js'
import type { WanSide } from '../../wanlab/place.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { peakMemoryBytes } from '../migration/peak-memory.js'
import { rejectLate } from '../wan/late.js'
import { holdMemory, TOUCH_METRICS } from './held-memory.js'
import { type MoveMeter, openMoveMeter } from './move-meter.js'
import type { MovableMachine, Mover, Stage } from './mover.js'
import { CHECK_HELD_FILES, type MachineRecipe, type SavedMachine, savedMachine } from './saved-machine.js'

export interface MovesPlan {
  readonly name: string
  readonly metrics: readonly Metric[]
  readonly machine: MachineRecipe
  readonly movers: readonly Mover[]
  readonly dataDisk?: string
  readonly link?: WanSettings
  /** Which movers also take the machine back. */
  readonly comesBack?: 'all' | 'ours'
}

interface RunPlan extends Omit<Stage, 'lab'> {
  readonly machine: SavedMachine
  readonly short: boolean
  readonly comesBack?: boolean | undefined
  /** Scripts for the guest: one that begins further work before the move, and one that checks its result afterwards. */
  readonly work?: { readonly begin: string; readonly check: string }
}

export const RUN_TIMEOUT_MS = 1_800_000
const MIB = 2 ** 20
const FILE_KIB = 64
/** The client is watched before a move and after it, since the emulator must translate the guest's code again in a new process. */
const SETTLE_MS = 2_000
const STAY_MS = 10_000
const SHORT_MS = 300

export function movesCase({ name, metrics, machine: recipe, movers, dataDisk, link, comesBack }: MovesPlan): Case {
  return {
    name,
    metrics: [...metrics, ...TOUCH_METRICS],
    // Each run has new processes, so there is nothing to warm up.
    warmups: 0,
    async open(context) {
      const machine = await savedMachine(recipe)
      const wan = link === undefined ? undefined : await openWanLab(link)
      const plan = { machine, dataDisk, wan, short: context.short }
      return {
        data: { kind: describe(recipe), bytes: recipe.memoryMiB * MIB + (recipe.dataDiskBytes ?? 0) },
        contenders: movers.map((mover) => ({
          name: mover.name,
          ours: mover.ours,
          timeoutMs: RUN_TIMEOUT_MS,
          run: () => measureMoves(mover, { ...plan, comesBack: comesBack === 'all' || (comesBack === 'ours' && mover.ours) }),
        })),
        async [Symbol.asyncDispose]() {
          await using used = wan
          if (used !== undefined) await rejectLate(used, context)
        },
      }
    },
  }
}

/** Starts the saved machine, moves it while a client uses it, and checks its memory and disks. */
export async function measureMoves(mover: Mover, plan: RunPlan): Promise<Measurement> {
  const { machine, dataDisk, short } = plan
  await using lab = await openGuestLab()
  using meter = await openMoveMeter(lab)
  await using moving = await mover.start({ ...plan, lab: meter.lab })
  const bootId = await lab.bootId()
  if (machine.diskBytes.length > 0) await lab.writeFiles(FILE_KIB)
  if (plan.work !== undefined) await lab.shell(plan.work.begin)
  using client = await startGuestClient(lab.redisPort, machine)
  const move = async (name: string, from: WanSide, to: WanSide, afterMs: number): Promise<Measurement> => {
    await using memory = holdMemory(machine.memoryMiB * MIB + (machine.dataDiskBytes ?? 0))
    await delay(short ? SHORT_MS : afterMs)
    const touches = await memory.offer()
    const figures = await measureMove({ ...plan, client, meter }, () => moving.move(from, to))
    return { ...Object.fromEntries(Object.entries(figures).map(([figure, value]) => [`${name}: ${figure}`, value])), ...touches }
  }
  const there = { ...(await move('first move', 'a', 'b', SETTLE_MS)), ...(await moving.stages?.('a', 'b')) }
  const back = plan.comesBack ? await move('way back', 'b', 'a', STAY_MS - SETTLE_MS) : {}
  // QEMU keeps nothing of a machine that has left, so its way back would be another first move.
  const comparedMs = moving.nodePids.length > 0 ? back['way back: time'] : there['first move: time']
  const measurement = {
    ...back,
    ...there,
    ...(plan.comesBack && backAgainstThere({ ...there, ...back })),
    ...(comparedMs !== undefined && { "way back, against QEMU's first move: time": comparedMs }),
    ...(await nodeMemory(moving)),
  }
  console.error(
    `  ${Object.entries(measurement)
      .map(([figure, value]) => `${figure} ${value.toFixed(1)}`)
      .join(', ')}`,
  )

  const differing = await client.checkRecords()
  const files = await lab.checkFiles()
  if (client.wrong + differing > 0) throw new Error(`${client.wrong} answers and ${differing} records are wrong`)
  if (files.bad !== 0 || files.good < Math.min(1, machine.diskBytes.length)) throw new Error(`the guest's files: ${JSON.stringify(files)}`)
  if ((await lab.bootId()) !== bootId) throw new Error('the guest has booted again')
  if (plan.work !== undefined) await lab.shell(plan.work.check)
  if (machine.heldFiles !== undefined) await lab.shell(CHECK_HELD_FILES, { timeoutMs: RUN_TIMEOUT_MS })
  if (dataDisk !== undefined) await runProgram('qemu-img', ['compare', '-U', dataDisk, moving.disksOn(plan.comesBack ? 'a' : 'b')[1] ?? ''])
  return measurement
}

async function measureMove(
  { client, meter, short, wan }: RunPlan & { readonly client: GuestClient; readonly meter: MoveMeter },
  move: () => Promise<Measurement>,
): Promise<Measurement> {
  const beforeMiB = await linkMiB(wan)
  await client.answers(1)
  client.takeLongestWaitMs()
  const metered = meter.begin()
  const beganMs = performance.now()
  const own = await move()
  const time = performance.now() - beganMs
  await Promise.all([client.answers(1), delay(short ? SHORT_MS : SETTLE_MS)])
  const waitMs = client.takeLongestWaitMs()
  return { ...own, ...(wan && { bytes: (await linkMiB(wan)) - beforeMiB }), time, 'longest wait': waitMs, ...metered() }
}

/** Returns all that has entered the link in both directions. */
export async function linkMiB(wan: WanLab | undefined): Promise<number> {
  const stats = await wan?.stats()
  return stats === undefined ? 0 : (stats.ab.inBytes + stats.ba.inBytes) / MIB
}

export function backAgainstThere(moves: Measurement): Measurement {
  const ratioOf = (figure: string): number => (moves[`way back: ${figure}`] ?? Number.NaN) / (moves[`first move: ${figure}`] ?? Number.NaN)
  const figures = ['bytes', 'time'].filter((figure) => `way back: ${figure}` in moves)
  return Object.fromEntries(figures.map((figure) => [`way back, of the first move: ${figure}`, 100 * ratioOf(figure)]))
}

async function nodeMemory({ nodePids }: MovableMachine): Promise<Measurement> {
  return nodePids.length === 0 ? {} : { 'memory of a node': Math.max(...(await Promise.all(nodePids.map(peakMemoryBytes)))) / MIB }
}

function describe({ memoryMiB, records, heldFiles, dataDiskBytes }: MachineRecipe): string {
  return [
    `a guest of ${memoryMiB} MiB whose Redis has ${records} records of 1 KiB, of which 100 change each second`,
    ...(heldFiles === undefined ? [] : ["program files of this host's Debian packages in its memory"]),
    ...(dataDiskBytes === undefined
      ? []
      : ["a disk that is half full of files of this host's Debian packages", 'a small disk that it writes to']),
  ].join('; ')
}
