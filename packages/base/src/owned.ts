/** The parts of a whole that have to be closed, the last one first. */
export class Owned {
  readonly #parts: (Disposable | AsyncDisposable)[] = []

  readonly own = <T extends Disposable | AsyncDisposable>(part: T): T => {
    this.#parts.unshift(part)
    return part
  }

  /** Closes all parts, also if one fails: the others would keep the process alive. @throws the first error */
  async close(): Promise<void> {
    const errors: unknown[] = []
    for (const part of this.#parts.splice(0)) {
      try {
        if (Symbol.asyncDispose in part) await part[Symbol.asyncDispose]()
        else part[Symbol.dispose]()
      } catch (error) {
        errors.push(error)
      }
    }
    if (errors.length > 0) throw errors[0]
  }
}
