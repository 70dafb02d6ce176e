import { setTimeout as delay } from 'node:timers/promises'
import { simulation } from '@dwcp/core/samples'
import { SIMULATION_CHECK_PAGES, type SimulationOptions } from '@dwcp/wasm/internal'

type Ask = (payload: Uint8Array) => Promise<Uint8Array>

/** Configures the program `simulation`, and resolves when its memory is full. */
export async function fillMemory(ask: Ask, options: SimulationOptions): Promise<void> {
  await ask(simulation.configure(options))
  while (simulation.decode(await ask(simulation.status())).filled < options.pages) await delay(5)
}

/** Compares every page with what it must hold after as many writes as the program reports. */
export async function checkMemory(ask: Ask, options: SimulationOptions): Promise<void> {
  for (let first = 0; first < options.pages; first += SIMULATION_CHECK_PAGES) {
    const count = Math.min(SIMULATION_CHECK_PAGES, options.pages - first)
    const { written, checksum } = simulation.decode(await ask(simulation.check(first, count)))
    const expected = simulation.expectedChecksum(options, first, count, written)
    if (checksum !== expected)
      throw new Error(`pages ${first} to ${first + count - 1} hold ${checksum} after ${written} writes, not ${expected}`)
  }
}
