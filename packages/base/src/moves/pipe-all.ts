import type { PagePipe, PageSource, PipedPages, RunSender } from '@dwcp/interface'

/** Sends all of these pages through a pipe, in as many runs as that takes. */
export async function* pipeAll(pipe: PagePipe, region: number, source: PageSource, pages: Uint32Array): AsyncGenerator<PipedPages> {
  for (let left = pages; left.length > 0;) {
    const chunk = await pipe.send(region, source, { pages: left })
    left = left.subarray(chunk.pages.length)
    yield chunk
  }
}

/** Sends all of these pages, and yields `announcement` before each run. The peer must get it while the run waits. */
export async function* announcedRuns(
  pipe: RunSender,
  { pages, source }: { readonly source: PageSource; readonly pages: Uint32Array },
  announcement: readonly Uint8Array[],
): AsyncGenerator<Uint8Array> {
  for (let left = pages; left.length > 0;) {
    yield* announcement
    left = left.subarray((await pipe.send(source, { pages: left })).pages.length)
  }
}
