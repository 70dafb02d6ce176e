import { unlessAborted } from '@dwcp/base'

/** Registers a step of the cleaning up. The steps run in reverse order. */
export type Later = (step: () => PromiseLike<unknown>) => void

/** Runs a demo and then cleans up, unless it has succeeded and is to be kept. An abort cleans up at once, which makes the demo fail. */
export async function withCleanUp<Report>(
  { keep, signal }: { readonly keep: boolean; readonly signal: AbortSignal },
  run: (later: Later) => Promise<Report>,
): Promise<Report> {
  const undo: (() => PromiseLike<unknown>)[] = []
  const undoAll = async (): Promise<void> => {
    for (let step = undo.pop(); step !== undefined; step = undo.pop()) await step()
  }
  const show = run((step) => undo.push(step))
  try {
    const report = await unlessAborted(signal, show)
    if (!keep) await undoAll()
    return report
  } catch (error) {
    await undoAll()
    // `show` fails soon, because its processes are gone. Whatever it has started in the meantime is undone too.
    await show.catch(() => undefined)
    await undoAll()
    throw error
  }
}
