// Stops a node's process between two steps of a move's pause. The pause begins with the mark `leaving` or `arrived`, and each file that is
// renamed or deleted in a machine's directory from then on is a step.
import { readFileSync, readlinkSync } from 'node:fs'
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'

/** A step that has not come so long after the last one is taken to be this moment. The former owner's disks then lag behind its journal. */
const LAST_MS = 900
/** How long a step waits for what the parent does. */
const WAIT_MS = 100

/**
 * Resolves to the name of the step when that is due. With the trap `node` the process dies instead, and with `host` its guest too.
 *
 * @param {{ step: number, trap: 'node' | 'host' | 'wait' }} options
 */
export function armTrap({ step, trap }) {
  const plain = { rename: files.rename, rm: files.rm }
  const replace = (members) => {
    Object.assign(files, members)
    syncBuiltinESMExports()
  }
  return new Promise((resolve) => {
    let directory
    let steps = 0
    let timer
    const spring = async (name) => {
      clearTimeout(timer)
      steps = Number.POSITIVE_INFINITY
      replace(plain)
      if (trap === 'host') killGuest(directory)
      if (trap !== 'wait') process.kill(process.pid, 'SIGKILL')
      resolve(name)
      await delay(WAIT_MS)
    }
    const watched = (name) => async (path, other) => {
      const changed = String(name === 'rename' ? other : path)
      const isStep = directory !== undefined && changed.startsWith(directory)
      if (isStep && steps++ === step) await spring(`${name} ${basename(changed)}`)
      await plain[name](path, other)
      if (isStep && steps <= step) timer.refresh()
      if (directory !== undefined || name !== 'rename' || basename(changed) !== 'mark.json') return
      if (JSON.parse(readFileSync(changed, 'utf8')).disks === 'copy') return
      directory = dirname(changed)
      timer = setTimeout(() => void spring(`after ${steps} steps`), LAST_MS)
    }
    replace({ rename: watched('rename'), rm: watched('rm') })
  })
}

function killGuest(directory) {
  try {
    const pid = Number(readFileSync(join(directory, 'pid'), 'utf8'))
    if (readlinkSync(`/proc/${pid}/fd/3`) === directory) process.kill(pid, 'SIGKILL')
  } catch {
    // The guest has left, and its QEMU ends with this process.
  }
}
