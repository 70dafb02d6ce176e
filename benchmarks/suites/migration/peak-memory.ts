import { readFileSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'

/** Makes the kernel measure the peak of a process's resident memory from now on. */
export function resetPeakMemory(pid: number): Promise<void> {
  return writeFile(`/proc/${pid}/clear_refs`, '5')
}

/** Returns the most resident memory that a process has had since {@link resetPeakMemory}. */
export async function peakMemoryBytes(pid: number): Promise<number> {
  const kibibytes = /^VmHWM:\s+(\d+) kB$/m.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1]
  if (kibibytes === undefined) throw new Error(`the kernel does not tell the peak memory of process ${pid}`)
  return Number(kibibytes) * 1024
}

/** Returns the resident memory of a process that no file backs. A process that has ended and is not reaped yet has none. */
export function anonymousMiB(pid: number): number {
  return Number(/^RssAnon:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
}
