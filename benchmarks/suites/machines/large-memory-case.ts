import { existsSync } from 'node:fs'
import { appendFile, readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { corpusFile } from '../../corpora/corpora-folder.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { openWanLab, type WanLab } from '../../wanlab/lab.js'
import type { WanSide } from '../../wanlab/place.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { anonymousMiB } from '../migration/peak-memory.js'
import { LateWatch } from '../wan/late.js'
import { contendersOf } from './bare-cases.js'
import { DATA_ADDRESS } from './bare-firmware.js'
import { type BareMachine, startBareMachine } from './bare-machine.js'
import { debianFiles } from './debian-files.js'
import { holdMemory, TOUCH_METRICS } from './held-memory.js'
import type { Mover } from './mover.js'
import { backAgainstThere, linkMiB } from './moves-case.js'
import { whenQuiet } from './processor-time.js'

const MIB = 2 ** 20
const PAGE_BYTES = 4096
/** The memory holds so many variants of the same files. */
const VARIANTS = 8
/** One in so many pages changes while the machine is away. */
const CHANGED_EVERY = 100
const SAMPLE_MS = 20
/** After each move the nodes get this long, and then until they are quiet, to do what they have put off. */
const STAY_MS = { least: 8_000, quiet: 2_000, short: 100 } as const
const MEMORY = 'anonymous memory'

const metric = (name: string, unit: string): Metric => ({ name, unit, better: 'lower', exact: false })
const METRICS: readonly Metric[] = [
  ...['a node', 'the first source', 'the first target'].map((who) => metric(`${MEMORY} of ${who}`, 'MiB')),
  ...['first move', 'way back'].flatMap((move) => [metric(`${move}: bytes`, 'MiB'), metric(`${move}: time`, 'ms')]),
  ...['bytes', 'time'].map((figure) => metric(`way back, of the first move: ${figure}`, '%')),
  ...TOUCH_METRICS,
]

/** Moves a sleeping machine whose memory is mostly in use there and back, and samples the anonymous memory of both nodes. */
export function largeMemoryCase(
  name: string,
  plan: { readonly usedBytes: number; readonly link: WanSettings },
  movers: readonly Mover[],
): Case {
  const { usedBytes, link } = plan
  return {
    name,
    metrics: METRICS,
    // Each run has new processes, so there is nothing to warm up.
    warmups: 0,
    async open(context) {
      const content = await corpusFile(`machines/variants-${usedBytes}`, (path) => writeVariants(path, usedBytes))
      const memoryMiB = (1.25 * usedBytes) / MIB
      const late = new LateWatch(context)
      const run = async (mover: Mover): Promise<Measurement> => {
        await using wan = await openWanLab(link)
        await using machine = await startBareMachine(mover, { memoryMiB, wan })
        using sent = machine.openMemory()
        sent.load(content)
        const measurement = await late.during(wan, () => thereAndBack(machine, wan, usedBytes, context.short))
        reversePages(machine, usedBytes)
        using arrived = machine.openMemory()
        arrived.expectFile(content)
        await arrived.changeOf('ticks')
        return measurement
      }
      const kind = `a machine of ${memoryMiB} MiB without an operating system, whose memory holds ${VARIANTS} variants of program files of this host's Debian packages; one page in ${CHANGED_EVERY} changes before the way back`
      return {
        data: { kind, bytes: usedBytes },
        contenders: contendersOf(movers, run),
        [Symbol.asyncDispose]: () => late[Symbol.asyncDispose](),
      }
    },
  }
}

async function thereAndBack(machine: BareMachine, wan: WanLab, usedBytes: number, short: boolean): Promise<Measurement> {
  const move = async (name: string, from: WanSide, to: WanSide): Promise<Measurement> => {
    await using memory = holdMemory(usedBytes)
    const touches = await memory.offer()
    const beforeMiB = await linkMiB(wan)
    const sourcePid = machine.qemuPid()
    const beganMs = performance.now()
    await machine.move(from, to)
    const time = performance.now() - beganMs
    await delay(short ? 0 : STAY_MS.least)
    // The source's QEMU stays while its node keeps a baseline. The harness limits how long that may take.
    while (existsSync(`/proc/${sourcePid}`)) await delay(SAMPLE_MS)
    await whenQuiet(() => machine.processorTime(), short ? STAY_MS.short : STAY_MS.quiet)
    console.error(`  quiet after ${((performance.now() - beganMs - time) / 1000).toFixed(0)} s`)
    return { [`${name}: bytes`]: (await linkMiB(wan)) - beforeMiB, [`${name}: time`]: time, ...touches }
  }
  let peaksMiB = machine.nodePids.map(anonymousMiB)
  const sampling = setInterval(
    () => (peaksMiB = machine.nodePids.map((pid, index) => Math.max(anonymousMiB(pid), peaksMiB[index] ?? 0))),
    SAMPLE_MS,
  )
  using _sampling = { [Symbol.dispose]: () => clearInterval(sampling) }
  const there = await move('first move', 'a', 'b')
  reversePages(machine, usedBytes)
  const moves = { ...(await move('way back', 'b', 'a')), ...there }
  const [source = Number.NaN, target = Number.NaN] = peaksMiB
  return {
    [`${MEMORY} of a node`]: Math.max(source, target),
    [`${MEMORY} of the first source`]: source,
    [`${MEMORY} of the first target`]: target,
    ...moves,
    ...backAgainstThere(moves),
  }
}

/** Turns some pages round. A second call restores them, so the content is right in the end only if the way back has carried them. */
function reversePages(machine: BareMachine, usedBytes: number): void {
  using memory = machine.openMemory()
  const page = Buffer.alloc(PAGE_BYTES)
  for (let address = DATA_ADDRESS; address < DATA_ADDRESS + usedBytes; address += CHANGED_EVERY * PAGE_BYTES)
    memory.write(address, memory.read(address, page).toReversed())
}

/** Each variant multiplies all bytes by another odd number. That only renames them, so it packs as the files do, and shares no page with them. */
async function writeVariants(path: string, bytes: number): Promise<void> {
  const files = Buffer.alloc(bytes / VARIANTS)
  ;(await readFile(await debianFiles('programs', files.length))).copy(files)
  for (let variant = 0; variant < VARIANTS; variant++)
    await appendFile(
      path,
      files.map((byte) => byte * (2 * variant + 1)),
    )
}
