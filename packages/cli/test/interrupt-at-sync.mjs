// This is preloaded into the process of a node. It presses Ctrl-C during a given sync of the journal, which a busy disk makes slow.
import { readlinkSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { setTimeout as pause } from 'node:timers/promises'

const SLOW_MS = 200

const probe = await open('/dev/null')
const handle = Object.getPrototypeOf(probe)
await probe.close()
const { datasync } = handle
let left = Number(process.env['INTERRUPT_AT_SYNC'])
handle.datasync = async function () {
  if (readlinkSync(`/proc/self/fd/${this.fd}`).includes('/ownership/') && --left === 0) {
    process.kill(process.pid, 'SIGINT')
    await pause(SLOW_MS)
  }
  return datasync.call(this)
}
