// The runtime's way out of the engine. assembly/glue.ts has the same numbers.

/** What the builder, the runtime and the optional parts share. It is the global `$dwcp` until the user's code has been evaluated. */
export interface Shared {
  host(operation: 0): number
  host(operation: 1 | 2, number: number): void
  host(operation: 3 | 4, text: string): void
  host(operation: 5, ticket: number, head: string, body?: ArrayBufferLike): number
  host(operation: 6): string | undefined
  host(operation: 7, value: object): number
  host(operation: 8, value: object): symbol[]
  /** See src/build/line-table.ts. */
  lines?: ArrayBuffer
  /** The names of the source files, one on each line. */
  files?: string
  forms?: {
    write(form: FormData): Blob
    read(bytes: Uint8Array, type: string): FormData
  }
}

declare const $dwcp: Shared

export const shared: Shared = $dwcp
export const host: Shared['host'] = shared.host
export const RANDOM = 0
export const WAKE = 1
export const BUSY = 2
export const LOG = 3
export const FAIL = 4
export const ANSWER = 5
export const NEXT_PART = 6
export const CLASS_OF = 7
export const PRIVATE_KEYS = 8
