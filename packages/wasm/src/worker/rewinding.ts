// Whatever discards answered state passes here: a restore, a revert, and a copy that lacks answers. The lost states have drawn random values
// and have numbered effects, which must not be given out again. A replay and a failover discard nothing, and never come here.
import { randomBytes } from 'node:crypto'
import { readModule } from '../module/module-layout.js'
import { SECRET_KEY_BYTES } from '../secret-random.js'
import { SeededRandom } from '../seeded-random.js'
import type { HostState } from './host-state.js'

/** A program that was loaded into a worker. */
interface Loaded {
  readonly module: Uint8Array
  readonly thread: { call(command: 'tellRewound', hasBegun: boolean): Promise<unknown> }
  isUnsaved: boolean
}

/** Draws new seeds. @returns the function that puts them into a state. That must be in a checkpoint before the program runs. */
export function newSeeds(): (state: HostState) => HostState {
  const seed = randomBytes(6).readUIntBE(0, 6)
  const secret = { key: new Uint8Array(randomBytes(SECRET_KEY_BYTES)), position: 0 }
  return (state) => ({ ...state, seed, random: SeededRandom.seeded(seed).state(), ...(state.secret && { secret }) })
}

export const canRenumber = (module: Uint8Array): boolean => readModule(module).exports.has('rewind')

/** Lets a class go on with new numbers of effects and events. An effect that is under way keeps its key. The change is in no checkpoint yet. */
export async function renumber(instance: Loaded, { begun }: HostState): Promise<void> {
  if (!canRenumber(instance.module)) return
  await instance.thread.call('tellRewound', begun)
  instance.isUnsaved = true
}
