import { join } from 'node:path'
import { type Mutation, simulateWith } from '../raft/mutant.ts'
import type { simulate } from './simulation.ts'

const SUBSTITUTES = JSON.stringify(join(import.meta.dirname, 'substitutes.ts'))

/** Builds the simulation with substitutes.ts in the product, and perhaps with a planted bug. */
export const buildSimulation = (mutation?: Mutation): Promise<typeof simulate> =>
  simulateWith(mutation, 'test/switch/simulation.ts', (file, source) => {
    if (file === 'src/group/pbft/cryptography.ts') return `export * from ${SUBSTITUTES}`
    if (file === 'src/group/messages/turns.ts') return `import { setImmediate } from ${SUBSTITUTES}\n${source}`
    return file.startsWith('src/') ? source.replace("'node:crypto'", SUBSTITUTES) : source
  })
