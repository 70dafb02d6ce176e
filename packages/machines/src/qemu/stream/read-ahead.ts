import type { StateChunk } from '@dwcp/interface'

/**
 * Reads the next chunk while the engine encodes one of pages. After other chunks it waits, since the engine decides how to go on.
 *
 * @param interrupt - Must make a read that is in progress end.
 */
export async function* readAhead(
  chunks: AsyncGenerator<StateChunk, void, undefined>,
  interrupt: () => void,
): AsyncGenerator<StateChunk, void, undefined> {
  try {
    for (let next = await chunks.next(); !next.done;) {
      const early = next.value.kind === 'pages' ? chunks.next() : undefined
      // It is awaited in its turn. If the engine leaves earlier, nobody needs to know of a failure.
      early?.catch(() => undefined)
      yield next.value
      next = await (early ?? chunks.next())
    }
  } finally {
    interrupt()
    await chunks.return()
  }
}
