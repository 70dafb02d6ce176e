import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'

/** The processor time of a mover, with all its threads, also those that have ended. */
export interface ProcessorTime {
  /** The time of both nodes, or of both QEMUs if they move the machine by themselves. */
  readonly ownMs: number
  /** The part of `ownMs` that the nodes' main threads have used. */
  readonly mainLoopsMs?: number
  /** `ownMs` and the time of the processes that the nodes have started. */
  readonly withQemusMs: number
}

/** `getconf CLK_TCK` is 100 on Linux for every architecture that we support. */
const TICK_MS = 10
/** Nodes are quiet when together they use less than this share of a core. */
const QUIET_RATIO = 0.02
const MAX_WAIT_MS = 120_000

/** Returns the time of a process. The kernel counts it exactly, and rounds user and system time down to 10 ms. */
export const processMs = (pid: number): number => statMs(pid, 14)

/** Returns the time of the children that a process has waited for. */
export const reapedChildrenMs = (pid: number): number => statMs(pid, 16)

/** Returns the time of this process and of all that descend from it, also those that have ended. */
export const processTreeMs = (): number => processTrees([process.pid]).reduce((sum, { ms }) => sum + ms, 0)

/** Returns these processes and all that descend from them, each with its time and that of the children that it has waited for. */
export function processTrees(roots: readonly number[]): readonly { readonly pid: number; readonly ms: number }[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  const all = pids.flatMap((pid) => {
    try {
      const field = statOf(Number(pid))
      return { pid: Number(pid), parent: field(4), ms: (field(14) + field(15) + field(16) + field(17)) * TICK_MS }
    } catch {
      // The process has just ended.
      return []
    }
  })
  const tree = all.filter(({ pid }) => roots.includes(pid))
  for (const { pid } of tree) tree.push(...all.filter(({ parent }) => parent === pid))
  return tree
}

/** Returns the time of a process's first thread, which runs the main loop in Node. */
export const mainThreadMs = (pid: number): number => Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e6

/**
 * Waits until the nodes have been quiet for `windowMs`, and returns the last reading.
 *
 * @throws an error if they are still busy after two minutes.
 */
export async function whenQuiet(read: () => Promise<ProcessorTime>, windowMs: number): Promise<ProcessorTime> {
  let before = await read()
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += windowMs) {
    await delay(windowMs)
    const now = await read()
    if (now.ownMs - before.ownMs < QUIET_RATIO * windowMs) return now
    before = now
  }
  throw new Error(`the nodes are still busy after ${MAX_WAIT_MS} ms`)
}

/** Adds up a user time and the system time that follows it. `field` is its number in proc(5). */
function statMs(pid: number, field: number): number {
  const read = statOf(pid)
  return (read(field) + read(field + 1)) * TICK_MS
}

/** Returns the fields of a process's `stat`, by their numbers. */
function statOf(pid: number): (field: number) => number {
  const line = readFileSync(`/proc/${pid}/stat`, 'utf8')
  // The name is field 2 and may hold any character, so the fields are counted from behind it.
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ')
  return (field) => Number(fields[field - 3])
}
