import { setTimeout as delay } from 'node:timers/promises'
import { randomBytes } from '../../harness/data.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { openWanLab, type WanLab } from '../../wanlab/lab.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { rejectLate } from '../wan/late.js'
import { contendersOf } from './bare-cases.js'
import { DATA_ADDRESS, rewritten } from './bare-firmware.js'
import { type BareMachine, startBareMachine } from './bare-machine.js'
import type { GuestMemory } from './guest-memory.js'
import { holdMemory, TOUCH_METRICS } from './held-memory.js'
import type { Mover } from './mover.js'
import { qemuMover } from './qemu-mover.js'

const MIB = 2 ** 20
const PAGE_BYTES = 4096
const PAGE_WORDS = PAGE_BYTES / 4
const SEED = 5
/** The guest's rate, as a multiple of the link's. */
const RATE_RATIO = 2
/** The guest's rate is the median of this many samples. */
const SAMPLES = 5
const CALIBRATION_STEPS = 4
const FIRST_SPINS = 4_000
const POLL_MS = 20

const METRICS: readonly Metric[] = [
  { name: 'time', unit: 'ms', better: 'lower', exact: false },
  { name: 'lost work', unit: 'ms', better: 'lower', exact: false },
  { name: 'bytes', unit: 'MiB', better: 'lower', exact: false },
  { name: "undisturbed rate, of the link's", unit: 'times', better: 'higher', exact: false },
  ...TOUCH_METRICS,
]

/** What all runs of the case share. */
interface Plan {
  readonly memoryMiB: number
  /** What the pages that the guest rewrites hold at first. */
  readonly data: Uint8Array<ArrayBuffer>
  readonly sampleMs: number
  readonly linkPagesPerMs: number
}

/**
 * Moves a guest that computes without a rest, and rewrites its memory twice as fast as the link carries it. The lost work is the time that
 * the undisturbed guest would need for the pages that it has not written during the move.
 */
export function rewritingCase(name: string, link: WanSettings & { readonly rateBitsPerSecond: number }, movers: readonly Mover[]): Case {
  return {
    name,
    metrics: METRICS,
    warmups: 0,
    async open(context) {
      const dataMiB = context.short ? 8 : 128
      const plan = {
        memoryMiB: dataMiB + 24,
        data: randomBytes(SEED, dataMiB * MIB),
        sampleMs: context.short ? 20 : 200,
        linkPagesPerMs: link.rateBitsPerSecond / 8 / PAGE_BYTES / 1000,
      }
      const spins = await calibrate(plan)
      const wan = await openWanLab(link)
      return {
        data: { kind: `a machine without a system, whose guest rewrites ${dataMiB} MiB of random bytes`, bytes: dataMiB * MIB, seed: SEED },
        contenders: contendersOf(movers, (mover) => measureMove(mover, plan, spins, wan)),
        async [Symbol.asyncDispose]() {
          await using used = wan
          await rejectLate(used, context)
        },
      }
    },
  }
}

/** Finds the length of the guest's empty loop that gives the wanted rate on this host. All contenders then get the same guest. */
async function calibrate(plan: Plan): Promise<number> {
  await using machine = await startBareMachine(qemuMover('plain TCP'), plan)
  using memory = machine.openMemory()
  await beginRewriting(memory, plan, 0)
  const wantedMs = 1 / (RATE_RATIO * plan.linkPagesPerMs)
  const barePageMs = 1 / (await pagesPerMs(memory, plan))
  let spins = FIRST_SPINS
  for (let step = 0; step < CALIBRATION_STEPS; step++) {
    memory.set('spins', spins)
    const spinsMs = 1 / (await pagesPerMs(memory, plan)) - barePageMs
    // A host that is too slow gets no loop at all, and the result shows its rate.
    spins = Math.max(1, Math.round(spinsMs > 0 ? (spins * (wantedMs - barePageMs)) / spinsMs : 2 * spins))
  }
  return spins
}

async function measureMove(mover: Mover, plan: Plan, spins: number, wan: WanLab): Promise<Measurement> {
  await using machine = await startBareMachine(mover, { memoryMiB: plan.memoryMiB, wan })
  using sent = machine.openMemory()
  await using memory = holdMemory(plan.memoryMiB * MIB)
  await beginRewriting(sent, plan, spins)
  const touches = await memory.offer()
  const rate = await pagesPerMs(sent, plan)
  const bytesBefore = await linkBytes(wan)
  const pagesBefore = sent.get('rewrittenPages')
  const beganMs = performance.now()
  await machine.move('a', 'b')
  const time = performance.now() - beganMs
  using arrived = machine.openMemory()
  await arrived.changeOf('rewrittenPages')
  const lostMs = performance.now() - beganMs - (arrived.get('rewrittenPages') - pagesBefore) / rate
  const bytes = ((await linkBytes(wan)) - bytesBefore) / MIB
  await expectRewritten(machine, arrived, plan)
  return { ...touches, time, 'lost work': lostMs, bytes, "undisturbed rate, of the link's": rate / plan.linkPagesPerMs }
}

async function beginRewriting(memory: GuestMemory, { data }: Plan, spins: number): Promise<void> {
  memory.write(DATA_ADDRESS, data)
  memory.set('spins', spins)
  memory.set('workingPages', data.length / PAGE_BYTES)
  await memory.changeOf('rewrittenPages')
}

async function pagesPerMs(memory: GuestMemory, { sampleMs }: Plan): Promise<number> {
  const rates: number[] = []
  for (let sample = 0; sample < SAMPLES; sample++) {
    const pages = memory.get('rewrittenPages')
    const beganMs = performance.now()
    await delay(sampleMs)
    rates.push((memory.get('rewrittenPages') - pages) / (performance.now() - beganMs))
  }
  return rates.toSorted((one, other) => one - other)[SAMPLES >> 1] ?? Number.NaN
}

async function linkBytes(wan: WanLab): Promise<number> {
  const { ab, ba } = await wan.stats()
  return ab.inBytes + ba.inBytes
}

/** Each version of a word follows from the one before, so a page that arrived wrong or old stays wrong however often it is rewritten. */
async function expectRewritten(machine: BareMachine, memory: GuestMemory, { data }: Plan): Promise<void> {
  const held = Buffer.alloc(data.length)
  let count = -1
  process.kill(machine.qemuPid(), 'SIGSTOP')
  try {
    // The signal takes a moment. The copy is good once the counter has stood still around it.
    while (count !== memory.get('rewrittenPages')) {
      count = memory.get('rewrittenPages')
      await delay(POLL_MS)
      memory.read(DATA_ADDRESS, held)
    }
  } finally {
    process.kill(machine.qemuPid(), 'SIGCONT')
  }
  const pages = data.length / PAGE_BYTES
  const passes = Math.floor(count / pages)
  const current = count % pages
  const older = rewrittenTimes(passes)
  const newer = rewrittenTimes(passes + 1)
  const first = new Int32Array(data.buffer)
  const now = new Int32Array(held.buffer)
  for (let index = 0; index < first.length; index++) {
    const page = Math.floor(index / PAGE_WORDS)
    const word = first[index] ?? 0
    const isRight = (page <= current && now[index] === newer(word)) || (page >= current && now[index] === older(word))
    if (!isRight) throw new Error(`the guest's memory is wrong at 0x${(DATA_ADDRESS + 4 * index).toString(16)}`)
  }
}

/** Returns `rewritten`, applied so many times. It is linear in the bits, so a table for each half of the word gives the result. */
function rewrittenTimes(times: number): (word: number) => number {
  const tableOf = (shift: number): Int32Array =>
    Int32Array.from({ length: 2 ** 16 }, (_, half) => {
      let word = half << shift
      for (let step = 0; step < times; step++) word = rewritten(word)
      return word
    })
  const low = tableOf(0)
  const high = tableOf(16)
  return (word) => (low[word & 0xffff] ?? 0) ^ (high[word >>> 16] ?? 0)
}
