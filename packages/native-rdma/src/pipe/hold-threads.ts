import { setTimeout as sleep } from 'node:timers/promises'

import { loadAddon } from '../addon/addon.js'
import { checkInteger } from '../addon/check-arguments.js'

const MAX_ID = 2 ** 31 - 1
const POLL_MS = 1

/**
 * Makes threads of another process stand still until the result is disposed, or this process ends. Its other threads go on, unless they
 * need a lock that a held one has. The first thread of a process cannot be held.
 *
 * @returns undefined, and holds none, without the addon, on another system than Linux, or where `ptrace` of one of them is not allowed
 */
export async function holdThreads(pid: number, threads: readonly number[]): Promise<AsyncDisposable | undefined> {
  checkInteger('pid', pid, 1, MAX_ID)
  for (const thread of threads) checkInteger('threads', thread, 1, MAX_ID)
  const found = loadAddon()
  const { holdThread, releaseThread } = 'addon' in found ? found.addon : {}
  if (holdThread === undefined || releaseThread === undefined) return undefined
  const wanted = new Set(threads)
  let held = [...wanted].filter((thread) => holdThread(pid, thread))
  const release = async (): Promise<void> => {
    // Bounded by the system call that a thread is in: it stops or ends when that returns.
    for (;;) {
      held = held.filter((thread) => !releaseThread(thread))
      if (held.length === 0) return
      await sleep(POLL_MS)
    }
  }
  if (held.length === wanted.size) return { [Symbol.asyncDispose]: release }
  await release()
  return undefined
}
