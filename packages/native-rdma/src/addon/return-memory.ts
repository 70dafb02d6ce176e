import { loadAddon } from './addon.js'

/** V8 begins a full collection when the memory outside its heap has grown by 64 MiB. */
const PRESSURE_BYTES = 128 << 20
/** How long a collection in small steps is given. */
const COLLECTION_MS = 1_000

/**
 * Gives memory that the process no longer uses back to the system. It prompts a garbage collection, which an idle process would put off
 * for ever. With the addon it then has glibc release the free pages that it keeps for each thread there ever was. The process may end
 * before the promise resolves.
 *
 * @public
 */
export async function returnMemory(): Promise<void> {
  try {
    // Its pages are never touched, so it takes no memory.
    void new ArrayBuffer(PRESSURE_BYTES)
  } catch {
    // V8 has collected all that it could before it refused.
  }
  await new Promise((resolve) => setTimeout(resolve, COLLECTION_MS).unref())
  const found = loadAddon()
  if ('addon' in found) await found.addon.trimHeap?.()
}
