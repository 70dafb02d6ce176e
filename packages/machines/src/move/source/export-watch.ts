import { unlessAborted, untilAborted } from '@dwcp/base'
import type { ExportControl, PagePipe, StateChunk } from '@dwcp/interface'
import type { GuestCondition } from '../../qemu/guest/guest-condition.js'

/** After this time, QEMU counts as waiting for the engine. A run of a pipe ends sooner, unless the target takes nothing. */
const HELD_MS = 1_000

/** Keeps the engine from waiting for the export of a QEMU that hangs, and tells such a QEMU from one that waits for a slow target. */
export class ExportWatch {
  readonly #condition: () => GuestCondition
  #undone: Promise<unknown> = Promise.resolve()
  /** Since when the export of a stopped guest has waited for the engine to take pages. */
  #heldSinceMs: number | undefined

  constructor(condition: () => GuestCondition) {
    this.#condition = condition
  }

  /** Whether QEMU waits for the engine. It answers no command until the last pages have been read. */
  get isHeld(): boolean {
    return this.#heldSinceMs !== undefined && performance.now() - this.#heldSinceMs > HELD_MS
  }

  /** Resolves when the last export is undone. */
  get undone(): Promise<unknown> {
    return this.#undone
  }

  /** Yields the chunks of the export that `begin` starts. It fails when QEMU hangs, whatever that export waits for. */
  async *follow(
    control: ExportControl,
    begin: (control: ExportControl, hang: AbortSignal) => AsyncGenerator<StateChunk, void, undefined>,
  ): AsyncGenerator<StateChunk, void, undefined> {
    const condition = this.#condition()
    const { hang } = condition
    const { pipe } = control
    let isStopped = false
    const hold = (): Disposable => {
      this.#heldSinceMs = isStopped ? performance.now() : undefined
      return { [Symbol.dispose]: () => void (this.#heldSinceMs = undefined) }
    }
    const watched: PagePipe | undefined = pipe && {
      threads: pipe.threads,
      async send(...run) {
        using _held = hold()
        return await pipe.send(...run)
      },
    }
    // A copy would freeze `steering`, which is a getter.
    const chunks = begin(Object.create(control, { pipe: { value: watched } }), hang)
    try {
      for await (const chunk of untilAborted({ [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) }, hang)) {
        isStopped ||= chunk.kind === 'stopped'
        if (isStopped && chunk.kind === 'pages' && chunk.pages.length > 0) condition.heard()
        using _held = hold()
        yield chunk
      }
    } finally {
      await this.undo(() => chunks.return(undefined))
    }
  }

  /**
   * Runs a step that undoes an export, after the earlier ones. If QEMU hangs, the step runs when it answers again, and nobody waits for it.
   */
  async undo(step: () => Promise<unknown>): Promise<void> {
    const undone = this.#undone.then(step)
    this.#undone = undone.catch(() => undefined)
    await unlessAborted(this.#condition().hang, undone)
  }
}
