import type { LoadedEngine } from '../worker/worker-protocol.js'

/** There is one engine for each version of DWCP and each limit on memory. One takes some MiB. */
const ENGINES_MAX = 4

/** The one that was used last is at the end. */
const held = new Map<string, object>()

export const heldEngines = (): readonly string[] => [...held.keys()]

/** Keeps V8 from dropping a compiled engine with the last worker that runs it, so that the next worker need not compile it again. */
export function holdEngine({ name, compiled = held.get(name) }: LoadedEngine): void {
  held.delete(name)
  if (compiled !== undefined) held.set(name, compiled)
  for (const oldest of heldEngines().slice(0, -ENGINES_MAX)) held.delete(oldest)
}
