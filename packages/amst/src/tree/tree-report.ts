import { reasonOf } from './name-refusals.js'

/** The progress of a tree. The totals grow until everything is listed. @public */
export interface TreeProgress {
  readonly files: number
  readonly filesDone: number
  readonly bytes: number
  /** Including files that the receiver already had. */
  readonly bytesDone: number
  /** Without these. */
  readonly bytesMoved: number
  readonly isListed: boolean
}

/** An entry that could not be sent or created. The rest of the tree is not affected. @public */
export interface TreeFailure {
  /** The path from the tree's root. Bytes that are not text are escaped. */
  readonly path: string
  /**
   * The system's code, such as `EACCES`; `ERR_AMST_SOURCE_CHANGED`; or `ERR_AMST_PATH` for devices and links that lead out, which are never
   * sent.
   */
  readonly code: string
  /** The cause and the remedy in words, for a name that the receiver's system cannot have (`ERR_AMST_NAME_…`). */
  readonly reason?: string
}

/** The result of sending or receiving a tree. @public */
export interface TreeReport {
  /** The number of files, directories and links. */
  readonly entries: number
  readonly files: number
  readonly bytes: number
  /** How many of these files were new or different, and were sent. */
  readonly movedFiles: number
  readonly movedBytes: number
  /** Files that the receiver already had. */
  readonly keptFiles: number
  /** How many entries failed, at either end. */
  readonly failed: number
  /** The first thousand failures that this end knows of. */
  readonly failures: readonly TreeFailure[]
}

const FAILURES_KEPT = 1000

/** Counts what happens to a tree, and reports the progress. */
export class TreeCount {
  entries = 0
  files = 0
  bytes = 0
  movedFiles = 0
  movedBytes = 0
  failed = 0
  filesDone = 0
  bytesDone = 0
  isListed = false
  readonly failures: TreeFailure[] = []
  /** How many bytes of each incomplete large file have arrived, by entry number. */
  readonly underWay: Map<number, number> = new Map()
  readonly #onProgress: ((progress: TreeProgress) => void) | undefined

  constructor(onProgress: ((progress: TreeProgress) => void) | undefined) {
    this.#onProgress = onProgress
  }

  countFailure(path: string, code: string): void {
    this.failed += 1
    if (this.failures.length >= FAILURES_KEPT) return
    const reason = reasonOf(code)
    this.failures.push({ path, code, ...(reason && { reason }) })
  }

  /** Counts a file that the receiver now has. `isMoved`: it was sent. */
  countFile(sizeBytes: number, isMoved: boolean): void {
    this.filesDone += 1
    this.bytesDone += sizeBytes
    if (isMoved) {
      this.movedFiles += 1
      this.movedBytes += sizeBytes
    }
  }

  reportProgress(): void {
    const { files, filesDone, bytes, bytesDone, movedBytes, isListed } = this
    const partBytes = [...this.underWay.values()].reduce((sum, one) => sum + one, 0)
    this.#onProgress?.({ files, filesDone, bytes, bytesDone: bytesDone + partBytes, bytesMoved: movedBytes + partBytes, isListed })
  }

  report(): TreeReport {
    const { entries, files, filesDone, bytes, movedFiles, movedBytes, failed, failures } = this
    return { entries, files, bytes, movedFiles, movedBytes, keptFiles: filesDone - movedFiles, failed, failures: [...failures] }
  }
}
