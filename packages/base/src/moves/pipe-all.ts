import type { PagePipe, PageSource, PipedPages } from '@dwcp/interface'

/** Sends all of these pages through a pipe, in as many runs as that takes. */
export async function* pipeAll(pipe: PagePipe, region: number, source: PageSource, pages: Uint32Array): AsyncGenerator<PipedPages> {
  for (let left = pages; left.length > 0;) {
    const chunk = await pipe.send(region, source, { pages: left })
    left = left.subarray(chunk.pages.length)
    yield chunk
  }
}
