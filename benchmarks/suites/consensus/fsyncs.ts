import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { isInstalled } from '../../harness/machine.js'

/** The write-ahead log of DWCP asks for the sync of a small write by `io_submit`, and uses that call for nothing else. */
const EVENTS = ['fsync', 'fdatasync', 'io_submit'].map((call) => `syscalls:sys_enter_${call}`).join(',')

/**
 * Counts the fsyncs of processes and all their threads by the kernel's tracepoints. Returns undefined if `perf` is missing or not
 * permitted.
 */
export async function countFsyncs(pids: readonly number[]): Promise<(() => Promise<number>) | undefined> {
  if (!(await isInstalled('perf'))) return undefined
  // perf begins to count on command, and confirms that on descriptor 4.
  const args = ['stat', '-x,', '-e', EVENTS, '-D', '-1', '--control', 'fd:3,4', '-p', pids.join(',')]
  const child = spawn('perf', args, { stdio: ['ignore', 'ignore', 'pipe', 'pipe', 'pipe'] })
  const [, , words, orders, answers] = child.stdio
  if (!words || !(orders instanceof Duplex) || !(answers instanceof Duplex)) throw new TypeError('perf was started without its pipes')
  const printed = text(words)
  orders.on('error', () => undefined)
  orders.write('enable\n')
  const ended = once(child, 'exit')
  const isCounting = await Promise.race([once(answers, 'data').then(() => true), ended.then(() => false)])
  if (!isCounting) return undefined
  return async () => {
    child.kill('SIGINT')
    await ended
    const counts = (await printed).split('\n').filter((line) => line.includes('sys_enter_'))
    return counts.reduce((sum, line) => sum + Number.parseInt(line, 10), 0)
  }
}
