import type { StateMachine } from '@dwcp/interface'

/** A state of the machine: how many commands it has applied, and a checksum of them in their order. */
type State = readonly [count: number, sum: number]

const bytesOf = (...numbers: readonly number[]): Uint8Array => new Uint8Array(Uint32Array.from(numbers).buffer)
const numbersOf = (bytes: Uint8Array): readonly number[] => [...new Uint32Array(new Uint8Array(bytes).buffer)]

/** Compares all that any member applies, answers and reads with one history, which only grows. Commands are numbers. */
export class Checker {
  readonly #sums = [0]
  readonly #commands = [0]
  readonly #places = new Map<number, number>()
  readonly #counts = new Map<string, () => number>()
  readonly #report: (violation: string) => void
  /** The last place that a client has been told of. */
  answeredUpTo = 0
  answered = 0

  constructor(report: (violation: string) => void) {
    this.#report = report
  }

  /** Whether the running process of this member has applied all that was answered. */
  hasAll(id: string): boolean {
    return (this.#counts.get(id)?.() ?? 0) >= this.answeredUpTo
  }

  commandOf(number: number): Uint8Array {
    return bytesOf(number)
  }

  /** @param isAlive - What a process does after its end has no effect. */
  machine(id: string, isAlive: () => boolean): StateMachine {
    let state: State = [0, 0]
    this.#counts.set(id, () => state[0])
    return {
      versions: [1, 1],
      apply: ({ command }) => {
        const [number = 0] = numbersOf(command)
        state = [state[0] + 1, Math.imul(state[1] ^ number, 0x01000193) >>> 0]
        if (isAlive()) this.#applied(id, number, state)
        return bytesOf(state[0])
      },
      query: () => bytesOf(...state),
      async *snapshot() {
        yield bytesOf(...state)
      },
      restore: async (pieces) => {
        const all: Uint8Array[] = []
        for await (const piece of pieces) all.push(piece)
        const [count = 0, sum = 0] = numbersOf(Buffer.concat(all))
        state = [count, sum]
        if (isAlive() && this.#sums[count] !== sum) this.#report(`lost: "${id}" has restored a state that is not of the history`)
      },
    }
  }

  /** @param after - {@link Checker.answeredUpTo} when the command was first proposed. */
  answer(number: number, after: number, result: Uint8Array): void {
    const [place = 0] = numbersOf(result)
    if (this.#commands[place] !== number) this.#report(`lost: command ${number} was answered with place ${place}, where it is not`)
    if (place <= after) this.#report(`reordered: command ${number} is before one that was answered before it was proposed`)
    this.answeredUpTo = Math.max(this.answeredUpTo, place)
    this.answered += 1
  }

  read(id: string, atLeast: number, result: Uint8Array): void {
    const [count = 0, sum] = numbersOf(result)
    if (count < atLeast || this.#sums[count] !== sum) this.#report(`lost: "${id}" reads ${count} commands, and ${atLeast} were answered`)
  }

  #applied(id: string, number: number, [place, sum]: State): void {
    const known = this.#places.get(number) ?? place
    if (known < place) this.#report(`doubled: "${id}" applies command ${number} at ${place}, and it is at ${known}`)
    if (place === this.#commands.length) {
      this.#commands.push(number)
      this.#sums.push(sum)
      this.#places.set(number, place)
    } else if (this.#sums[place] !== sum)
      this.#report(`reordered or lost: "${id}" applies command ${number} at ${place}, where another member has ${this.#commands[place]}`)
  }
}
