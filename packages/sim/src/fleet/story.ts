import type { Simulation } from '../system/simulation.js'

/** What happens in a run, for a person: the steps, the commands with their answers, and the nodes' logs. */
export class Story {
  readonly lines: string[] = []
  readonly #simulation: Simulation
  readonly #print: ((line: string) => void) | undefined

  constructor(simulation: Simulation, print: ((line: string) => void) | undefined) {
    this.#simulation = simulation
    this.#print = print
  }

  /** Adds a line for each line of `text`. Without `who`, it is the run itself that speaks. */
  tell(text: string, who = ''): void {
    for (const each of text.trimEnd().split('\n')) {
      // A node's log has the time of day of its own clock.
      const words = each.replace(/^\d{4}-\S+Z /, '')
      const line = `${(this.#simulation.nowMs / 1000).toFixed(3).padStart(8)} ${who === '' ? '' : `  ${who.padEnd(4)} `}${words}`
      this.lines.push(line)
      this.#print?.(line)
    }
  }
}
