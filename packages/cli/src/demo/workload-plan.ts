import { join } from 'node:path'
import type { BundledProgram } from '../commands/program-source.js'
import { packageFolder } from '../package-folder.js'
import { formatByteRate, formatBytes } from '../terminal/units.js'
import type { ClientOrder } from './client-process.js'
import type { DemoClass, DemoOptions, DemoWorkload } from './demo-options.js'
import { PAGE_BYTES } from './testers.js'

export type PlannedWorkload = (DemoWorkload | DemoClass) & { readonly order: ClientOrder }

const MIB = 2 ** 20
const DEFAULT_BYTES = 64 * MIB
const DEFAULT_LEDGER_BYTES = 8 * MIB
const DEFAULT_DIRTY_BYTES_PER_SECOND = 20 * MIB
/** The driver's limit is 2 GiB, and the program needs some pages for itself. */
const MAX_BYTES = 1900 * MIB
const MAX_DIRTY_BYTES_PER_SECOND = 4096 * MIB
/** The part of the memory that is rewritten, as in real programs. The rest stays as it was filled. */
const CHANGING_SHARE = 1 / 4
/** How many of each 16 words in a page are random. With 8, half of each page cannot be compressed. */
const RANDOM_WORDS = 8
const SEED = 2024

/** Plans the workloads of a demo, the main one first. @throws RangeError for amounts out of range. */
export function planWorkloads(options: DemoOptions): readonly PlannedWorkload[] {
  const { workload = 'all', dirtyBytesPerSecond = DEFAULT_DIRTY_BYTES_PER_SECOND } = options
  const bytes = options.bytes ?? (workload === 'kv' ? DEFAULT_LEDGER_BYTES : DEFAULT_BYTES)
  if (!(bytes >= PAGE_BYTES && bytes <= MAX_BYTES)) throw new RangeError(`bytes is ${bytes}: from ${PAGE_BYTES} to ${MAX_BYTES} (1900 MiB)`)
  if (!(dirtyBytesPerSecond >= 0 && dirtyBytesPerSecond <= MAX_DIRTY_BYTES_PER_SECOND)) {
    throw new RangeError(`dirtyBytesPerSecond is ${dirtyBytesPerSecond}: from 0 to ${MAX_DIRTY_BYTES_PER_SECOND} (4 GiB/s)`)
  }
  const pages = Math.ceil(bytes / PAGE_BYTES)
  const pagesPerSecond = Math.round(dirtyBytesPerSecond / PAGE_BYTES)
  const memory = {
    pages,
    changingPages: pagesPerSecond === 0 ? 0 : Math.ceil(pages * CHANGING_SHARE),
    pagesPerSecond,
    seed: SEED,
    randomWords: RANDOM_WORDS,
  }
  const ledgerBytes = workload === 'kv' ? bytes : 0
  const plan = (id: string, program: BundledProgram, about: string): PlannedWorkload => ({
    id,
    program,
    about,
    order: { id, program, memory, ledgerBytes },
  })
  const all: readonly PlannedWorkload[] = [
    plan(
      'memory',
      'simulation',
      `${formatBytes(pages * PAGE_BYTES)} of memory, half of each page random, ${formatByteRate(pagesPerSecond * PAGE_BYTES)} rewritten`,
    ),
    plan('chain', 'hash-chain', 'a million links a second, each made from all before it'),
    plan(
      'ledger',
      'kv',
      `a number that the client raises one by one${ledgerBytes > 0 ? `, beside ${formatBytes(ledgerBytes)} of values` : ''}`,
    ),
    {
      id: 'room',
      file: join(packageFolder(), 'dist', 'room.ts'),
      about: 'a class in TypeScript, with a Map, a feed and a timer',
      order: { id: 'room', program: 'room', memory, ledgerBytes },
    },
  ]
  return workload === 'all' ? all : all.filter(({ order }) => order.program === workload)
}
