import { once } from 'node:events'
import { open, readdir, readlink } from 'node:fs/promises'
import { createServer } from 'node:net'
import { createInterface } from 'node:readline'

/** Learns from each QEMU itself when its guest runs, and not from the nodes. */
export interface QemuWatch extends Disposable {
  /** With these arguments a QEMU reports to the watch, and keeps its memory where {@link differingPages} finds it. */
  args(memory: string): readonly string[]
  /** The most guests that have ever run at the same time. */
  mostAtOnce(): number
  readonly running: number
}

const PAGE_BYTES = 4096
const PIECE_BYTES = 2 ** 20

export async function watchQemus(path: string): Promise<QemuWatch> {
  const changes: { atMs: number; by: number }[] = []
  const server = createServer((socket) => {
    let isRunning = false
    const note = (runs: boolean, atMs: number): void => {
      if (runs !== isRunning) changes.push({ atMs, by: runs ? 1 : -1 })
      isRunning = runs
    }
    socket.on('close', () => note(false, Date.now()))
    socket.write('{"execute":"qmp_capabilities"}{"execute":"query-status"}')
    createInterface({ input: socket })
      .on('error', () => undefined)
      .on('line', (line) => {
        const { event, timestamp, return: answer } = JSON.parse(line)
        if (event === 'RESUME' || event === 'STOP') note(event === 'RESUME', timestamp.seconds * 1000 + timestamp.microseconds / 1000)
        if (answer?.running === true) note(true, Date.now())
      })
  }).listen(path)
  await once(server, 'listening')
  return {
    args: (memory) => [
      ...['-qmp', `unix:${path}`],
      ...['-object', `memory-backend-memfd,id=pc.ram,size=${memory.replace('KiB', 'K')}`, '-machine', 'memory-backend=pc.ram'],
    ],
    mostAtOnce() {
      let running = 0
      return Math.max(0, ...changes.toSorted((one, other) => one.atMs - other.atMs).map(({ by }) => (running += by)))
    },
    get running() {
      return changes.reduce((sum, { by }) => sum + by, 0)
    },
    [Symbol.dispose]: () => void server.close(),
  }
}

/** Compares the memories of two QEMUs byte by byte, and returns the numbers of the pages that differ. */
export async function differingPages(pids: readonly number[]): Promise<readonly number[]> {
  const [first, second] = await Promise.all(pids.map(memoryFileOf))
  if (first === undefined || second === undefined) throw new Error(`there are not two QEMUs, but ${pids.length}`)
  await using one = await open(first)
  await using other = await open(second)
  const left = Buffer.alloc(PIECE_BYTES)
  const right = Buffer.alloc(PIECE_BYTES)
  const pages: number[] = []
  const { size } = await one.stat()
  for (let at = 0; at < size; at += PIECE_BYTES) {
    await Promise.all([one.read(left, 0, PIECE_BYTES, at), other.read(right, 0, PIECE_BYTES, at)])
    if (left.equals(right)) continue
    for (let from = 0; from < PIECE_BYTES; from += PAGE_BYTES)
      if (left.compare(right, from, from + PAGE_BYTES, from, from + PAGE_BYTES) !== 0) pages.push((at + from) / PAGE_BYTES)
  }
  return pages
}

async function memoryFileOf(pid: number): Promise<string> {
  for (const descriptor of await readdir(`/proc/${pid}/fd`)) {
    const path = `/proc/${pid}/fd/${descriptor}`
    if ((await readlink(path).catch(() => '')).startsWith('/memfd:memory-backend')) return path
  }
  throw new Error(`process ${pid} has no memory of a guest`)
}
