// Tells whether the process that has written a mark still lives. A pid alone does not: it is used again, above all after a boot.

import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readlinkSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { basename } from 'node:path'
import { promisify } from 'node:util'
import { isMainThread } from 'node:worker_threads'
import { isSystemError } from '../error-text.js'
import { pipePath, system } from './system.js'

/** Identifies this process until it ends or disposes of the mark. */
export interface ProcessMark extends Disposable {
  /** The pid, and after a blank what tells this process from others with that pid. It has only letters, digits, dashes and blanks. */
  readonly text: string
}

/** How long a pipe may take to accept a caller. After that its process counts as alive, and busy. */
const PIPE_WAIT_MS = 1000
/** The unit of the times in `/proc`. */
const TICK_MS = 10

let ownStart: Promise<string | undefined> | undefined

/**
 * On Linux the text has the boot's id and the start time in ticks. On macOS it has the date of the start, which also tells the boot. Windows
 * gives neither, so there it names a pipe that lasts as long as the process. In a worker, the mark ends with that thread: Linux lists a
 * thread in /proc as it does a process, so its id takes the place of the pid.
 */
export async function markProcess(): Promise<ProcessMark> {
  const { isLinux, socketPathBytesMax } = system()
  const pid = isLinux && !isMainThread ? Number(basename(readlinkSync('/proc/thread-self'))) : process.pid
  if (socketPathBytesMax !== undefined) {
    const start = isLinux ? await startInProc(pid) : await (ownStart ??= startByPs(pid))
    return { text: start === undefined ? `${pid}` : `${pid} ${start}`, [Symbol.dispose]: () => undefined }
  }
  const name = randomBytes(16).toString('hex')
  const server = createServer((socket) => socket.destroy()).unref()
  await once(server.listen({ path: pipePath(name), exclusive: true }), 'listening')
  return { text: `${pid} ${name}`, [Symbol.dispose]: () => void server.close() }
}

/** Whether the process of a mark's text lives. Where the system does not say, one that has the pid counts as that process. */
export async function isMarkAlive(text: string): Promise<boolean> {
  const [first, ...rest] = text.split(' ')
  const pid = Number(first)
  const start = rest.join(' ')
  if (!Number.isInteger(pid) || pid <= 0) return false
  const { isLinux, socketPathBytesMax } = system()
  if (isLinux) return (await startInProc(pid)) === start
  if (!isRunning(pid)) return false
  if (start === '') return true
  if (socketPathBytesMax === undefined) return /^[\da-f]{32}$/.test(start) && hasPipe(start)
  return ((await startByPs(pid)) ?? start) === start
}

/** The pid of the process that has written a mark, also if one of its threads has. */
export async function processOfMark(text: string): Promise<number> {
  const id = Number(text.split(' ')[0])
  const status = system().isLinux ? await readFile(`/proc/${id}/status`, 'utf8').catch(() => '') : ''
  return Number(/^Tgid:\s*(\d+)$/m.exec(status)?.[1] ?? id)
}

/** Whether any process has this pid. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return isSystemError(error, 'EPERM')
  }
}

/** The processor time that a process has used. Undefined if it is gone, or on another system than Linux. */
export async function processorMsOf(pid: number): Promise<number | undefined> {
  const fields = await statOf(pid).catch(() => undefined)
  return fields && (Number(fields[11]) + Number(fields[12])) * TICK_MS
}

async function statOf(pid: number): Promise<readonly string[]> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8')
  // The name in parentheses may contain any character, even blanks and parentheses, so the fields are counted from the last one.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')
}

async function startInProc(pid: number): Promise<string> {
  try {
    const fields = await statOf(pid)
    if (fields[0] === 'Z' || fields[0] === 'X') return 'gone'
    const boot = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()
    return `${boot} ${fields[19]}`
  } catch (error) {
    if (!isSystemError(error, 'ENOENT', 'ESRCH')) throw error
    return 'gone'
  }
}

/** @returns a text such as `Mon-Dec-28-18-04-05-2026`, or undefined if `ps` does not tell. */
async function startByPs(pid: number): Promise<string | undefined> {
  const options = { env: { LC_ALL: 'C', TZ: 'UTC' } }
  const answer = await promisify(execFile)('/bin/ps', ['-o', 'stat=', '-o', 'lstart=', '-p', `${pid}`], options).catch(() => undefined)
  const [state, ...date] = answer?.stdout.trim().split(/[\s:]+/) ?? []
  return state?.startsWith('Z') ? 'gone' : date.join('-') || undefined
}

async function hasPipe(name: string): Promise<boolean> {
  const socket = connect(pipePath(name)).on('error', () => undefined)
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(PIPE_WAIT_MS) })
    return true
  } catch (error) {
    return !isSystemError(error, 'ENOENT')
  } finally {
    socket.destroy()
  }
}
