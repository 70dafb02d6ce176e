/** What the builder tells the runtime of one file of a bundle. */
export interface SourceFile {
  /** The line of the bundle at which its code begins, counted from 1. */
  readonly line: number
  /** The name of its package, its path from the folder of the main file, or `main file`. */
  readonly place: string
  /** Its path in its package. It is empty for the user's own files. */
  readonly file: string
  /** A short hash of its content. */
  readonly hash: string
  readonly hasWeakMaps: boolean
  /** What the source calls the inner classes and functions that the bundler has renamed. */
  readonly renamed: Readonly<Record<string, string>>
}
