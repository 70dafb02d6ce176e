import type { Clock } from '@dwcp/interface'
import { type PackedPages, tagPages } from '@dwcp/native-rdma/internal/codec'
import { type ChooserOptions, MethodChooser, type Question } from './chooser.js'
import { allowedMethods, PAGE_METHODS, type PageMethod } from './methods.js'
import { PageSampler, type PagesSample, pagesWorthSampling } from './page-features.js'
import { PAGE_MODEL } from './weights.js'

/**
 * The expected and the measured costs of one method, summed over all batches that it was chosen for. Times of encoding include pauses by
 * other work of this host.
 *
 * @public
 */
export interface MethodStats {
  readonly batches: number
  readonly pageBytes: number
  readonly encodeMsExpected: number
  readonly encodeMs: number
  readonly bytesExpected: number
  readonly bytes: number
}

/** The methods that an encoder has chosen, and what they were chosen by. @public */
export interface ChoiceStats {
  /** The rate of the link at the last choice. It is absent if the rate was never known, so that the profile decided. */
  readonly bytesPerSecond?: number
  /** The version of the model. */
  readonly model: string
  /** The number of batches for which another than the best method was tried. */
  readonly explored: number
  /** The statistics of each method, in the order of their first use. */
  readonly methods: Readonly<Record<string, MethodStats>>
}

/** The pages that an encoder needs a method for, and the conditions. */
interface Batch extends Required<Pick<Question, 'bytesPerSecond' | 'hasOld' | 'payloadBytes' | 'sharedMs'>> {
  /** Returns some of the pages. It is called only if examining them is worth the time. */
  readonly sample: (mostPages: number) => PagesSample
}

const NOTHING_YET: MethodStats = { batches: 0, pageBytes: 0, encodeMsExpected: 0, encodeMs: 0, bytesExpected: 0, bytes: 0 }

/** Chooses methods for one encoder, and corrects its predictions by their measured costs. */
export class LiveChoice {
  /** Returns the rate that the link gives to this traffic, or undefined or 0 if it is not known. */
  readonly bytesPerSecond: () => number | undefined
  readonly clock: Clock
  readonly #chooser: MethodChooser
  readonly #sampler = new PageSampler(tagPages)
  readonly #methods = new Map<string, MethodStats>()
  #lastBytesPerSecond: number | undefined
  #explored = 0
  #isLastRound = false

  constructor(bytesPerSecond: () => number | undefined, clock: Clock, options: ChooserOptions) {
    this.bytesPerSecond = bytesPerSecond
    this.clock = clock
    this.#chooser = new MethodChooser(PAGE_MODEL, options)
  }

  /** Stops trying methods, because from now on the workload is stopped and waits for the last byte. */
  lastRound(): void {
    this.#isLastRound = true
  }

  /** Chooses a method, has the pages packed with it, and learns from what that cost. */
  async pack({ sample, ...batch }: Batch, packWith: (method: PageMethod) => Promise<PackedPages>): Promise<PackedPages> {
    this.#lastBytesPerSecond = batch.bytesPerSecond
    const question = { ...batch, allowed: allowedMethods(batch.hasOld, true), mayExplore: !this.#isLastRound }
    const pages = pagesWorthSampling(batch.payloadBytes, this.#chooser.roughMs({ ...question, sharedMs: 0 }))
    const choice = this.#chooser.choose(pages === 0 ? question : { ...question, features: this.#sampler.of(sample(pages)) })
    const method = PAGE_METHODS[choice.method]
    if (method === undefined) throw new RangeError(`method ${choice.method}: there are ${PAGE_METHODS.length}`)
    const startedMs = this.clock.monotonicMs()
    const packed = await packWith(method)
    const encodeMs = this.clock.monotonicMs() - startedMs
    this.#chooser.learn(choice, encodeMs, packed.payloadBytes)
    if (choice.explores) this.#explored += 1
    const before = this.#methods.get(method.name) ?? NOTHING_YET
    this.#methods.set(method.name, {
      batches: before.batches + 1,
      pageBytes: before.pageBytes + batch.payloadBytes,
      encodeMsExpected: before.encodeMsExpected + choice.expected.encodeMs,
      encodeMs: before.encodeMs + encodeMs,
      bytesExpected: before.bytesExpected + choice.expected.bytes,
      bytes: before.bytes + packed.payloadBytes,
    })
    return packed
  }

  stats(): ChoiceStats {
    const stats = { model: PAGE_MODEL.version, explored: this.#explored, methods: Object.fromEntries(this.#methods) }
    return this.#lastBytesPerSecond === undefined ? stats : { ...stats, bytesPerSecond: this.#lastBytesPerSecond }
  }
}
