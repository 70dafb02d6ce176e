import type { Proof } from './demo-options.js'

export type Ask = (payload: Uint8Array) => Promise<Uint8Array>

/**
 * The rating of an answer. `repeated` means that an effect happened twice or the state went back, and `wrong` that the answer contradicts
 * the expected one.
 */
export type Judgement = 'right' | 'repeated' | 'wrong'

export interface WorkloadTester {
  prepare(ask: Ask, onProgress: (done: number, of: number) => void): Promise<void>
  next(): Uint8Array
  /** Rates the answer to the latest request. Answers come in the order of the requests. */
  judge(reply: Uint8Array): Judgement
  /** Checks the workload's whole state while it runs. No other request is open meanwhile. */
  verify(ask: Ask, onProgress: (done: number, of: number) => void): Promise<Proof>
}
