/** The connections of one transfer to one peer, beside their session. Disposing closes them. */
export interface Lanes extends Disposable {
  readonly each: readonly {
    /** A connected TCP socket that nobody else reads or writes. */
    readonly descriptor: number
    /** Present if the session is encrypted. Whatever is sent on this lane must then be sealed with these. */
    readonly secrets?: { readonly send: Uint8Array; readonly receive: Uint8Array }
  }[]
  /** Whether both ends are on one host. */
  readonly isLocal: boolean
}

/** Where native threads read pages of 4 KiB. The functions of `@dwcp/native-rdma/pipe` make one. */
export interface PageSource {
  readonly end: 'source'
}

/** Where native threads write pages of 4 KiB. The functions of `@dwcp/native-rdma/pipe` make one. */
export interface PageSink {
  readonly end: 'sink'
}

/** The pages that one run of a pipe has carried: their numbers in the order in which they were read, and the hash of each. */
export interface PipedPages {
  readonly kind: 'pages'
  readonly region: number
  readonly pages: Uint32Array
  /** Always empty. It makes this a `StateChunk`. */
  readonly bytes: Uint8Array
  readonly placed: Uint8Array
  /** How many of the pages the sender has only referred to. */
  readonly referredPages?: number
}

/** Carries pages to the target of a migration on native threads, past the encoder and the session. */
export interface PagePipe {
  /** How many threads call a source at the same time. */
  readonly threads: number
  /**
   * Sends the pages of one run, which takes about 250 ms at most. The export must yield the result before it does anything else.
   *
   * @param options - `pages` must ascend, and the result has as many of the first ones as there was time for. A source that is a stream
   * names its pages itself, and `until` ends its run early. `packsWell` puts fewer bytes before less work.
   */
  send(
    region: number,
    source: PageSource,
    options: ({ readonly pages: Uint32Array } | { readonly until: AbortSignal }) & { readonly packsWell?: boolean },
  ): Promise<PipedPages>
}

/** Region 0 of a workload that is leaving. It can be read until this is disposed of, which then frees what `release` has left of it. */
export interface LeftMemory extends AsyncDisposable {
  readonly source: PageSource
  /** The pages that may have content, ascending. */
  readonly pages: Uint32Array
  /** Present if its driver keeps the baseline, in the place of the codec. It is called once the workload runs on its target. */
  keep?(signal: AbortSignal): Promise<void>
}

/** An image of a memory that a codec keeps: a `PageImage` of `@dwcp/native-rdma/codec`. */
export interface BaselineImage {
  close(): void
}

/** What announces a run of the pipe to the target of a migration. */
export interface PipeRun {
  readonly region: number
  /** No page of the run lies beyond this length of its region. */
  readonly lengthBytes: number
  /** Whether pages are left out that the target's baseline has. */
  readonly usesBaseline: boolean
}
