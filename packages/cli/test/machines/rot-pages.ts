import { open, readFile } from 'node:fs/promises'
import { expect } from 'vitest'

const PAGE_BYTES = 4096

/** Changes a byte in each page of a file that has only this line, and mends those pages when it is disposed of. */
export async function rotPages(path: string, line: string): Promise<AsyncDisposable> {
  const file = await open(path, 'r+')
  const sound = Buffer.alloc(PAGE_BYTES, line)
  const rotten = Buffer.from(sound).fill('?', 100, 101)
  const replace = async (from: Buffer, to: Buffer): Promise<number> => {
    // The file may have another name by now.
    const bytes = await readFile(`/proc/self/fd/${file.fd}`)
    let count = 0
    for (let at = bytes.indexOf(from); at >= 0; at = bytes.indexOf(from, at + PAGE_BYTES), count++) await file.write(to, 0, PAGE_BYTES, at)
    return count
  }
  expect(await replace(sound, rotten), 'the pages that have rotted').toBeGreaterThan(0)
  return { [Symbol.asyncDispose]: () => replace(rotten, sound).then(() => file.close()) }
}
