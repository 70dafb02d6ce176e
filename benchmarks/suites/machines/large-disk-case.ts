import { createCipheriv } from 'node:crypto'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Case, Measurement } from '../../harness/suite.js'
import { dwcpMover } from './dwcp-mover.js'
import { measureMoves, RUN_TIMEOUT_MS } from './moves-case.js'
import { savedMachine } from './saved-machine.js'

const PIECE_BYTES = 4 * 2 ** 20
const PAGE_BYTES = 4096
const MEMORY = 'memory of a node'

/** Measures the most memory that a node has while a full disk moves over the loopback, and while the same disk moves empty. */
export function largeDiskCase(name: string, bytes: number): Case {
  return {
    name,
    metrics: [
      { name: MEMORY, unit: 'MiB', better: 'lower', exact: false },
      { name: 'more than with an empty disk', unit: 'MiB', better: 'lower', exact: false },
      { name: 'first move: time', unit: 'ms', better: 'lower', exact: false },
    ],
    warmups: 0,
    async open({ short }) {
      const machine = await savedMachine({ memoryMiB: 128, records: 5_000, dataDiskBytes: bytes })
      const folder = await mkdtemp(join(tmpdir(), 'dwcp-disk-'))
      const dataDisk = join(folder, 'disk.img')
      await writeImage(dataDisk, bytes)
      const mover = dwcpMover('dwcp')
      const run = async (): Promise<Measurement> => {
        const empty = await measureMoves(mover, { machine, short })
        const full = await measureMoves(mover, { machine, short, dataDisk })
        return { ...full, 'more than with an empty disk': (full[MEMORY] ?? Number.NaN) - (empty[MEMORY] ?? Number.NaN) }
      }
      return {
        data: { kind: 'a guest of 128 MiB with a full disk, on which half of each page is random and no page repeats', bytes },
        contenders: [{ name: mover.name, ours: true, timeoutMs: RUN_TIMEOUT_MS, run }],
        [Symbol.asyncDispose]: () => rm(folder, { recursive: true }),
      }
    },
  }
}

async function writeImage(path: string, bytes: number): Promise<void> {
  const random = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16))
  const zeros = Buffer.alloc(PIECE_BYTES)
  const file = await open(path, 'w')
  try {
    for (let written = 0; written < bytes; written += PIECE_BYTES) {
      const piece = random.update(zeros)
      for (let page = 0; page < PIECE_BYTES; page += PAGE_BYTES) piece.fill(0, page + PAGE_BYTES / 2, page + PAGE_BYTES)
      await file.appendFile(piece)
    }
  } finally {
    await file.close()
  }
}
