import type { WorkloadRequest } from './client-requests.js'
import type { RequestName } from './slice-input.js'

const KIND = { none: 0, request: 1, note: 2 } as const
const AT = { kind: 0, lengthBytes: 2, sequence: 8, text: 16 } as const
/** Holds the longest name of a client. */
export const MAX_CURRENT_WORK_BYTES = 256

/** What a class is working on, in memory that the main thread can read when the worker no longer responds. */
export class CurrentWork {
  readonly buffer: SharedArrayBuffer
  readonly #bytes: Buffer

  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(AT.text + MAX_CURRENT_WORK_BYTES)) {
    this.buffer = buffer
    this.#bytes = Buffer.from(buffer)
  }

  /** @param work - A request, the program's note about other work, or nothing. */
  set(work: WorkloadRequest | string | undefined): void {
    const bytes = this.#bytes
    bytes[AT.kind] = work === undefined ? KIND.none : typeof work === 'string' ? KIND.note : KIND.request
    if (work === undefined) return
    bytes.writeUInt16LE(bytes.write(typeof work === 'string' ? work : work.client, AT.text), AT.lengthBytes)
    if (typeof work !== 'string') bytes.writeDoubleLE(work.sequence, AT.sequence)
  }

  get requests(): readonly RequestName[] {
    return this.#bytes[AT.kind] === KIND.request ? [[this.#text, this.#bytes.readDoubleLE(AT.sequence)]] : []
  }

  get note(): string | undefined {
    return this.#bytes[AT.kind] === KIND.note ? this.#text : undefined
  }

  get #text(): string {
    return this.#bytes.toString('utf8', AT.text, AT.text + this.#bytes.readUInt16LE(AT.lengthBytes))
  }
}
