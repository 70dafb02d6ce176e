import type { Case, Contender } from '../../harness/suite.js'
import { dwcpMover } from './dwcp-mover.js'
import { measureMoves, RUN_TIMEOUT_MS } from './moves-case.js'
import { savedMachine } from './saved-machine.js'

const SMALL_BYTES = 64 * 2 ** 20
const LARGE_BYTES = 8 * 2 ** 40

/** Writes a number to the next cluster of the second disk up to ten times a second, and reads all of them from the disk in the end. */
const WORK = {
  begin: `(for n in $(seq 0 999); do
    [ -e /enough ] && break
    echo $n | dd of=/dev/vdb bs=4k seek=$((16 * n)) conv=sync,fsync && echo $n >>/numbers; sleep 0.1
  done; : >/ended) </dev/null >/dev/null 2>&1 &`,
  check: `: >/enough; until [ -e /ended ]; do sleep 0.05; done; echo 3 >/proc/sys/vm/drop_caches
  [ -s /numbers ] && dd if=/dev/vdb bs=64k count=$(wc -l </numbers) 2>/dev/null | tr -d '\\000' | cmp - /numbers`,
} as const

/** Measures the pause of a guest that writes to a thin disk of 8 TiB, beside the same guest with a disk of 64 MiB. */
export function thinDiskCase(name: string): Case {
  return {
    name,
    metrics: ['pause', 'time'].map((figure) => ({ name: `first move: ${figure}`, unit: 'ms', better: 'lower', exact: false })),
    runs: 5,
    warmups: 0,
    async open({ short }) {
      const contender = async (size: string, dataDiskBytes: number): Promise<Contender> => {
        const machine = await savedMachine({ memoryMiB: 128, records: 5_000, dataDiskBytes })
        const run: Contender['run'] = () => measureMoves(dwcpMover('dwcp'), { machine, short, work: WORK })
        return { name: size, ours: dataDiskBytes === LARGE_BYTES, timeoutMs: RUN_TIMEOUT_MS, run }
      }
      return {
        data: { kind: 'a guest of 128 MiB with Redis, which writes to a small disk and to an empty thin one', bytes: LARGE_BYTES },
        contenders: [await contender('a disk of 8 TiB', LARGE_BYTES), await contender('a disk of 64 MiB', SMALL_BYTES)],
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
  }
}
