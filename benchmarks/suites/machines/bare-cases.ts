import { createCipheriv } from 'node:crypto'
import { appendFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { corpusFile, withScratch } from '../../corpora/corpora-folder.js'
import { runProgram } from '../../harness/program.js'
import type { Case, Contender, Measurement, Metric } from '../../harness/suite.js'
import { type BareMachine, startBareMachine } from './bare-machine.js'
import { holdMemory, TOUCH_METRICS } from './held-memory.js'
import type { Mover } from './mover.js'
import { RUN_TIMEOUT_MS } from './moves-case.js'
import { STAGE_METRICS } from './pipe-stages.js'
import { whenQuiet } from './processor-time.js'

const MIB = 2 ** 20
const PIECE_BYTES = 16 * MIB
/** How long the nodes must be quiet before a move, and after it. Work that they put off for longer is not counted. */
const QUIET_MS = { before: 200, after: 1_000, short: 100 } as const

const METRICS: readonly Metric[] = [
  { name: 'time', unit: 'ms', better: 'lower', exact: false },
  { name: 'processor time', unit: 'ms', better: 'lower', exact: false },
  { name: "main loops' share", unit: '%', better: 'lower', exact: false },
  { name: "processor time with the nodes' QEMUs", unit: 'ms', better: 'lower', exact: false },
  ...STAGE_METRICS,
  ...TOUCH_METRICS,
]

/** Moves a sleeping machine over the loopback. A tar file fills three quarters of its memory. */
export function programFilesCase(name: string, tar: string, movers: readonly Mover[]): Case {
  return {
    name,
    metrics: METRICS,
    runs: 5,
    // Each run has new processes, so there is nothing to warm up.
    warmups: 0,
    async open({ short }) {
      const memoryMiB = short ? 32 : 2048
      const run = async (mover: Mover): Promise<Measurement> => {
        await using machine = await startBareMachine(mover, { memoryMiB })
        using sent = machine.openMemory()
        sent.load(tar)
        const measurement = await measureMove(machine, memoryMiB * MIB, short)
        using arrived = machine.openMemory()
        arrived.expectFile(tar)
        return measurement
      }
      const kind = `a machine of ${memoryMiB} MiB without a system, whose memory holds program files of this host's Debian packages`
      return {
        data: { kind, bytes: (await stat(tar)).size },
        contenders: contendersOf(movers, run),
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
  }
}

/** Moves a sleeping machine with little memory and a full disk over the loopback. */
export function fullDiskCase(name: string, bytes: number, movers: readonly Mover[]): Case {
  return {
    name,
    metrics: METRICS,
    warmups: 0,
    async open({ short }) {
      const image = await randomImage(bytes)
      const run = async (mover: Mover): Promise<Measurement> => {
        await using machine = await startBareMachine(mover, { memoryMiB: 32, disk: { image, bytes } })
        const measurement = await measureMove(machine, bytes, short)
        await runProgram('qemu-img', ['compare', '-U', image, machine.disksOn('b')[0] ?? ''])
        return measurement
      }
      return {
        data: { kind: 'a machine of 32 MiB without a system, whose disk is full of random bytes', bytes },
        contenders: contendersOf(movers, run),
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
  }
}

/** Makes a contender of each mover. Each run prints its figures. */
export function contendersOf<One extends Pick<Mover, 'name' | 'ours'>>(
  movers: readonly One[],
  measure: (mover: One) => Promise<Measurement>,
): readonly Contender[] {
  return movers.map((mover) => ({
    name: mover.name,
    ours: mover.ours,
    timeoutMs: RUN_TIMEOUT_MS,
    async run() {
      const measurement = await measure(mover)
      const figures = Object.entries(measurement).map(([figure, value]) => `${figure} ${value.toFixed(1)}`)
      console.error(`  ${figures.join(', ')}`)
      return measurement
    },
  }))
}

/** Nodes are counted until they are quiet again, and QEMU alone only until its move ends. The guest must run afterwards. */
async function measureMove(machine: BareMachine, movedBytes: number, short: boolean): Promise<Measurement> {
  const settled = (windowMs: number): ReturnType<BareMachine['processorTime']> =>
    machine.nodePids.length === 0 ? machine.processorTime() : whenQuiet(() => machine.processorTime(), short ? QUIET_MS.short : windowMs)
  await using held = holdMemory(movedBytes)
  const touches = await held.offer()
  const before = await settled(QUIET_MS.before)
  const beganMs = performance.now()
  await machine.move('a', 'b')
  const time = performance.now() - beganMs
  const after = await settled(QUIET_MS.after)
  using memory = machine.openMemory()
  await memory.changeOf('ticks')
  const ownMs = after.ownMs - before.ownMs
  return {
    time,
    ...touches,
    'processor time': ownMs,
    ...(after.mainLoopsMs !== undefined && { "main loops' share": (100 * (after.mainLoopsMs - (before.mainLoopsMs ?? 0))) / ownMs }),
    "processor time with the nodes' QEMUs": after.withQemusMs - before.withQemusMs,
    ...(await machine.stages?.('a', 'b')),
  }
}

/** Returns a qcow2 image that is full of random bytes. */
export function randomImage(bytes: number): Promise<string> {
  return corpusFile(`machines/random-${bytes}.qcow2`, (path) => writeRandomImage(path, bytes))
}

function writeRandomImage(path: string, bytes: number): Promise<void> {
  return withScratch(async (folder) => {
    const random = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16))
    const raw = join(folder, 'disk.raw')
    const zeros = Buffer.alloc(PIECE_BYTES)
    for (let written = 0; written < bytes; written += PIECE_BYTES) await appendFile(raw, random.update(zeros.subarray(0, bytes - written)))
    await runProgram('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', raw, path])
  })
}
