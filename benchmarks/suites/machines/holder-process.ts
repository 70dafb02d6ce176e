// The process behind `holdMemory`. Both methods return the processor time that a first touch has taken, in milliseconds for a GiB.
import { readFileSync } from 'node:fs'
import { answerParent } from '../../harness/process.js'

/** From this size on, malloc always maps a piece by itself, and so returns it to the kernel when it is freed. */
const PIECE_BYTES = 32 * 2 ** 20
/** So many pieces are free ahead of the move. Freeing all at once would not do, since a hypervisor may take them back within 2 s. */
const FREE_PIECES = 4
const PAGE_BYTES = 4096
const POLL_MS = 10

const pieces: ArrayBuffer[] = []
/** A buffer that is sent to a closed port is freed at once, without a garbage collection. */
const closedPort = new MessageChannel().port1
closedPort.close()

answerParent({
  hold: (bytes: number) => touch(2 * FREE_PIECES + Math.ceil(bytes / PIECE_BYTES)),
  offer() {
    free(2 * FREE_PIECES)
    const msPerGib = touch(FREE_PIECES)
    let wantedBytes = freeBytes()
    setInterval(() => {
      const nowBytes = freeBytes()
      // What others free may be taken back as well, so much of it must not stand in for held memory.
      wantedBytes = Math.max(wantedBytes, nowBytes - 2 * PIECE_BYTES)
      free(Math.ceil((wantedBytes - nowBytes) / PIECE_BYTES))
    }, POLL_MS)
    return msPerGib
  },
})

function touch(count: number): number {
  const added = Array.from({ length: count }, () => new ArrayBuffer(PIECE_BYTES))
  const before = process.cpuUsage()
  for (const piece of added) {
    const bytes = new Uint8Array(piece)
    for (let at = 0; at < PIECE_BYTES; at += PAGE_BYTES) bytes[at] = 1
  }
  const { user, system } = process.cpuUsage(before)
  pieces.push(...added)
  return (user + system) / 1000 / ((count * PIECE_BYTES) / 2 ** 30)
}

function free(count: number): void {
  if (count > 0) closedPort.postMessage(undefined, pieces.splice(0, count))
}

/** `os.freemem` would count the page cache as free, which a move fills too. */
function freeBytes(): number {
  return 1024 * Number(/^MemFree:\s+(\d+) kB$/m.exec(readFileSync('/proc/meminfo', 'utf8'))?.[1])
}
