import type { PageSource } from './page-pipe.js'

/** The end of a pipe that sends to another node. */
export interface RunSender {
  /** How many threads call a source at the same time. */
  readonly threads: number
  /** Sends one run, and says which of the first pages it has carried. */
  send(source: PageSource, options: { readonly pages: Uint32Array }): Promise<{ readonly pages: Uint32Array }>
}

/** The bytes of a checkpoint or an archive. Its further members let native threads carry them in place of the iterator. */
export interface StoredBytes extends AsyncIterable<Uint8Array> {
  /** A file on this host with the same bytes. A stream of Node has a `path` even if it reads only a part, so this has another name. */
  readonly filePath?: string | undefined
  /** Writes them to an empty file, and syncs nothing. After each step it yields how many bytes of the file are final. */
  readonly writeTo?: ((path: string) => AsyncIterable<number>) | undefined
  /** Sends their pages through a pipe, and yields what goes through the session meanwhile. */
  readonly sendThrough?: ((pipe: RunSender) => AsyncIterable<Uint8Array>) | undefined
}

/** Hashes an open file on a native thread. */
export interface FileHash {
  /** Goes on up to this offset. Wait for each call before the next, and keep the file open meanwhile. */
  readTo(endBytes: number): Promise<void>
  /** The big-endian digest of what was read. Call it once. */
  digest(): Uint8Array
}
