// A client of the guest's Redis, on the side of the lab on which the guest runs.
import { once } from 'node:events'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import { answerParent } from '../../harness/process.js'

const POLL_MS = 100
const ATTEMPT_MS = 2_000
const BOOT_MS = 300_000
const LOG_IS_READY = `"return redis.call('INFO', 'persistence'):match('aof_enabled:1.*aof_rewrite_in_progress:0.*aof_rewrite_scheduled:0') and 1 or 0"`
/** Sends a command whose answer has one line. */
let call: (command: string) => Promise<string>
let count = 0

async function attempt(port: number): Promise<boolean> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined)
  const lines = createInterface({ input: socket }).on('error', () => undefined)
  const closed = new Promise<never[]>((resolve) => socket.on('close', () => resolve([])))
  call = async (command) => {
    socket.write(`${command}\r\n`)
    return String((await Promise.race([once(lines, 'line'), closed]))[0])
  }
  const isUp = (await Promise.race([call('PING').catch(String), delay(ATTEMPT_MS)])) === '+PONG'
  if (!isUp) socket.destroy()
  return isUp
}

answerParent({
  /** Waits until the guest has booted. */
  async connect(port: number) {
    for (const lateMs = performance.now() + BOOT_MS; !(await attempt(port)); await delay(POLL_MS))
      if (performance.now() > lateMs) throw new Error(`Redis has not answered within ${BOOT_MS} ms`)
  },
  /** Has Redis sync each write before it answers. */
  async syncWrites() {
    await call('CONFIG SET appendonly yes')
    while ((await call(`EVAL ${LOG_IS_READY} 0`)) !== ':1') await delay(POLL_MS)
  },
  /** Raises a counter so many times, one after the other. @returns how long each write took */
  async write(writes: number) {
    const times: number[] = []
    while (times.length < writes) {
      const beganMs = performance.now()
      const answer = await call('INCR count')
      times.push(performance.now() - beganMs)
      if (answer !== `:${++count}`) throw new Error(`write ${count} was answered with ${answer}`)
    }
    return times
  },
  read: () => call('INCRBY count 0'),
})
