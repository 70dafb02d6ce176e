// The runtime's way out of the engine. assembly/glue.ts has the same numbers.
import type { SourceFile } from '../src/messages/source-file.js'

interface Host {
  (operation: typeof RANDOM | typeof HOLD | typeof IS_ENTERING | typeof STEPS_LEFT): number
  /** Gives bits for the clock and for randomness if they were used since the last time, and one if a job of a promise waits. */
  (operation: typeof TAKE_USES): number
  /** Runs the jobs of promises until there are none. */
  (operation: typeof RUN_JOBS): void
  /** Frees the garbage that refers to itself. */
  (operation: typeof COLLECT): void
  /** The value of a promise that is fulfilled, or else undefined. */
  (operation: typeof RESULT_OF, promise: Promise<unknown>): unknown
  (operation: typeof WAKE | typeof BUSY | typeof GRANT, number: number): void
  (operation: typeof LOG | typeof FAIL | typeof NOTE, text: string): void
  /** Returns the length in bytes, and sends nothing if that is too much. */
  (operation: typeof ANSWER, ticket: number, head: string, body?: ArrayBufferLike): number
  /** Writes the result over the request, and returns its length. Only the part `subtle` may call it, since other modules lack the import. */
  (operation: typeof CRYPTO, request: ArrayBufferLike): number
  (operation: typeof NEXT_PART): string | undefined
  (operation: typeof CLASS_OF, value: object): number
  /** At least as many as the object has, without the items of an array. It is -1 for a proxy. */
  (operation: typeof KEY_COUNT, value: object): number
  (operation: typeof PRIVATE_KEYS, value: object): symbol[]
}

/** A variable of the top level of one of the user's files. A node finds its value through the closure `get`. */
export interface ModuleVariable {
  readonly name: string
  readonly place: string
  get(): unknown
  set(value: unknown): void
}

/** What the builder, the runtime and the optional parts share. It is the global `$dwcp` until the user's code has been evaluated. */
export interface Shared {
  readonly host: Host
  /** See src/builder/line-table.ts. */
  lines?: ArrayBuffer
  /** The names of the source files, one on each line. */
  files?: string
  /** See src/builder/declarations.ts. The imports are those of CommonJS, and the variables are those of the top level. */
  declared?: {
    readonly files: readonly SourceFile[]
    readonly imports: readonly unknown[]
    readonly variables: readonly (readonly [value: unknown, name: string, line: number])[]
    readonly own: readonly ModuleVariable[]
    /** The words of the user's code with spaces between them, if that has `startsOver`. */
    readonly words: string
    readonly privateLines: readonly (readonly [first: number, last: number])[]
    /** The lines of classes, inner ones first, with the names of their `private` and `protected` members. */
    readonly hidden: readonly (readonly [first: number, last: number, names: readonly unknown[]])[]
  }
  /** Makes a stream of pieces, each of which is read when somebody asks for it. */
  streamOf?: (pieces: AsyncIterator<Uint8Array>) => ReadableStream<Uint8Array>
  forms?: {
    write(form: FormData): Blob
    read(bytes: Uint8Array, type: string): FormData
  }
}

declare const $dwcp: Shared

export const shared: Shared = $dwcp
export const host: Host = shared.host
export const RANDOM = 0
export const WAKE = 1
export const BUSY = 2
export const LOG = 3
export const FAIL = 4
export const ANSWER = 5
export const NEXT_PART = 6
export const CLASS_OF = 7
export const PRIVATE_KEYS = 8
export const NOTE = 9
export const HOLD = 10
export const RUN_JOBS = 11
export const IS_ENTERING = 12
export const RESULT_OF = 13
export const COLLECT = 14
export const GRANT = 15
export const TAKE_USES = 16
export const KEY_COUNT = 17
export const STEPS_LEFT = 18
export const CRYPTO = 19
