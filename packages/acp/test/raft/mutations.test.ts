import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shareOf } from '@dwcp/sim'
import { afterAll, expect, test } from 'vitest'
import { simulateWith } from './mutant.ts'
import { MUTATIONS } from './mutations.ts'

/** How many seeds to search for each bug. The found ones are noted. Use it for a new bug, or when seeds have changed their meaning. */
const SEARCHED = Number(process.env['DWCP_RAFT_MUTATION_SEEDS'] ?? 0)
/** How many seeds are tried if the noted one no longer finds the bug. */
const SEEDS = SEARCHED || 300
const NOTED = join(import.meta.dirname, 'mutations.json')

const noted: Readonly<Record<string, number>> = JSON.parse(readFileSync(NOTED, 'utf8'))
const found: Record<string, number> = {}

test.each(SEARCHED ? MUTATIONS : shareOf('mutations', MUTATIONS, 6))(
  'the simulation finds that $bug',
  { timeout: 600_000 },
  async (mutation) => {
    const simulate = await simulateWith(mutation)
    const isFoundBy = (seed: number): boolean => {
      try {
        simulate(seed)
        return false
      } catch {
        return true
      }
    }
    const before = SEARCHED ? undefined : noted[mutation.bug]
    const isStillFound = before !== undefined && isFoundBy(before)
    const seed = isStillFound ? before : Array.from({ length: SEEDS }, (_, index) => index + 1).find(isFoundBy)
    expect(seed, `not found by ${SEEDS} seeds`).toBeDefined()
    if (seed !== undefined) found[mutation.bug] = seed
  },
)

afterAll(() => {
  const list = Object.entries(found).map(([bug, seed]) => `${String(seed).padStart(6)}  ${bug}`)
  console.log(`Seeds until the simulation finds that …\n${list.join('\n')}`)
  if (SEARCHED) writeFileSync(NOTED, `${JSON.stringify({ ...noted, ...found }, undefined, 2)}\n`)
})
