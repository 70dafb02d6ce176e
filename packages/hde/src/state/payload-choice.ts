import type { PackedPages, PackOptions, PageBatch } from '@dwcp/native-rdma/internal/codec'
import type { LiveChoice } from '../choice/live-choice.js'
import type { PageMethod } from '../choice/methods.js'
import type { PagesSample } from '../choice/page-features.js'
import { CODECS, PAGE_DELTA, pack } from '../packing.js'
import type { Profile } from './profiles.js'

/** On a fast link, pages are compressed only if a sample shrinks to this share of its length. Less would cost more time than it saves. */
const WORTHWHILE_RATIO = 0.9
/** On other links, pages are sent raw if a sample does not shrink to this share. Page deltas need no sample. */
const SAVING_RATIO = 0.98
const SAMPLE_BYTES = 64 * 1024
/** On a fast link, this many payloads are sent raw after a sample that did not compress, before the next sample is taken. */
const SAMPLE_PAUSE = 7

/**
 * At these rates, pages without former content get one level of zstd. It keeps up with the link, and higher ones save 3 % for twice the
 * time. A choice by cost would follow the noise of a busy host and of a link that is just starting, and lose both bytes and time.
 * Pages that pass the image get a lower one, since their host also runs a large guest and compares its pages. They get it at lower rates
 * too: a link that has carried little is forecast too low, and slow packing would keep it so.
 */
const STEADY = { fromBytesPerSecond: 2.5e6, toBytesPerSecond: 20e6, level: 3, passingLevel: 1 } as const

/**
 * At these rates, pages with former content always become compressed page deltas. Raw ones take hardly less time there, and ten times the
 * bytes. A choice by cost would take the wait for a thread for the time of packing, since most such batches are small.
 */
const LAN = { fromBytesPerSecond: 50e6, toBytesPerSecond: 200e6, level: 1 } as const

type Packing = Omit<PackOptions, 'spareBytes'>
const RAW: Packing = { method: CODECS.raw, level: 0 }

/** The changed pages of a batch, with what the choice of a method depends on. */
export interface ChangedPages {
  readonly batch: Pick<PageBatch, 'sample' | 'pack'>
  readonly pageBytes: number
  readonly count: number
  /** Whether the image has old content for any of them. */
  readonly hasImage: boolean
  /** Whether that is more than pieces of other pages of the same pass. Those save about as much as a higher level does, and cost more. */
  readonly hasFormer: boolean
  /** Whether they pass the image, as the bulk of a large memory does. */
  readonly isPassing?: boolean | undefined
  /** The time that the batch has taken so far. */
  readonly sharedMs: number
}

/** Packs the changed pages of a batch. It chooses the method by its cost if the link's rate is known, and by the profile if not. */
export class PayloadChoice {
  readonly #costChoice: LiveChoice | undefined
  #pause = 0

  constructor(costChoice: LiveChoice | undefined) {
    this.#costChoice = costChoice
  }

  async pack(profile: Profile, changed: ChangedPages, spareBytes: (method: number) => number): Promise<PackedPages> {
    const { batch, count, pageBytes, hasFormer, sharedMs } = changed
    const packWith = (options: Packing): Promise<PackedPages> => batch.pack({ ...options, spareBytes: spareBytes(options.method) })
    const bytesPerSecond = this.#costChoice?.bytesPerSecond() ?? 0
    const isModerate = bytesPerSecond > 0 && bytesPerSecond <= LAN.toBytesPerSecond
    const isBulk = changed.isPassing && (isModerate || (bytesPerSecond === 0 && profile.codec !== 'lz4-if-worth-it'))
    if (isBulk && count > 0) return packWith({ method: CODECS.zstd, level: STEADY.passingLevel })
    // The profile `v1` must do what version 1 did, so it never chooses by cost.
    if (this.#costChoice === undefined || !(bytesPerSecond > 0) || profile.name === 'v1' || count === 0) {
      // A datacenter link without a known rate was never filled by what was sent, so it is faster than the codec.
      const isUnfilled = this.#costChoice !== undefined && profile.codec === 'lz4-if-worth-it'
      return packWith(isUnfilled ? RAW : await this.#byProfile(profile, changed))
    }
    const isSteady = !hasFormer && bytesPerSecond >= STEADY.fromBytesPerSecond && bytesPerSecond <= STEADY.toBytesPerSecond
    if (isSteady) return packWith({ method: CODECS.zstd, level: STEADY.level })
    const isLan = bytesPerSecond >= LAN.fromBytesPerSecond && bytesPerSecond <= LAN.toBytesPerSecond
    if (isLan && hasFormer && profile.delta) return packWith({ method: PAGE_DELTA, level: LAN.level })
    const payloadBytes = count * pageBytes
    const sample = (mostPages: number): PagesSample => ({ ...batch.sample(mostPages), pageBytes, payloadBytes })
    const conditions = { bytesPerSecond, hasOld: profile.delta && hasFormer, sharedMs }
    return this.#costChoice.pack({ ...conditions, payloadBytes, sample }, ({ kind, level }) => packWith({ method: METHODS[kind], level }))
  }

  async #byProfile({ codec, levelDelta, levelFull, delta }: Profile, changed: ChangedPages): Promise<Packing> {
    if (changed.count === 0) return RAW
    if (codec === 'lz4-if-worth-it') return (await this.#sampleCompresses(changed)) ? { method: CODECS.lz4, level: 0 } : RAW
    if (delta && changed.hasImage) return { method: PAGE_DELTA, level: levelDelta }
    if (changed.count * changed.pageBytes > SAMPLE_BYTES && !(await this.#shrinksTo(SAVING_RATIO, changed, levelFull))) return RAW
    return levelFull > 0 ? { method: CODECS.zstd, level: levelFull } : { method: CODECS.lz4, level: 0 }
  }

  /** Tells whether a sample shrinks to this share of its length. */
  async #shrinksTo(ratio: number, { batch, pageBytes }: ChangedPages, level: number): Promise<boolean> {
    const { pages } = batch.sample(Math.max(1, SAMPLE_BYTES / pageBytes))
    return (await pack(pages, level)).bytes.length <= ratio * pages.length
  }

  async #sampleCompresses(changed: ChangedPages): Promise<boolean> {
    if (this.#pause > 0) {
      this.#pause -= 1
      return false
    }
    if (await this.#shrinksTo(WORTHWHILE_RATIO, changed, 0)) return true
    this.#pause = SAMPLE_PAUSE
    return false
  }
}

const METHODS: Readonly<Record<PageMethod['kind'], number>> = { raw: CODECS.raw, lz4: CODECS.lz4, zstd: CODECS.zstd, delta: PAGE_DELTA }
