import { randomBytes } from 'node:crypto'
import {
  checkArray,
  checkFields,
  checkFunction,
  checkPositive,
  checkString,
  completeLogger,
  listOf,
  numberIn,
  withMethods,
} from '@dwcp/base'
import { type Clock, type DecodeLimits, type Digest, type LinkId, type Logger, type StateCodec, systemClock } from '@dwcp/interface'
import type { PageImage, PageRegion } from '@dwcp/native-rdma/internal/codec'
import { checkLimit, checkOptions } from '../arguments.js'
import { LiveChoice } from '../choice/live-choice.js'
import { type Kernels, loadKernels } from '../kernels.js'
import type { BaselineStore } from '../store/store.js'
import { BaselineArchive } from './archive.js'
import type { Candidate, Candidates } from './baseline-choice.js'
import { Baselines } from './baselines.js'
import { type PageDecoder, StateDecoder } from './decoder.js'
import { type PageEncoder, StateEncoder } from './encoder.js'
import { fitsPageNumbers, fitsRegions, numberPages } from './layout.js'
import { DEFAULT_DECODE_LIMITS } from './limits.js'
import { type EncodingProfile, PROFILES, type Profile, withImage } from './profiles.js'
import { MAX_SIBLINGS } from './start-frame.js'

/** How much work encoders do to save bytes, and how many baselines are kept. @public */
export interface CodecOptions {
  /**
   * Returns the profile for a link. It is called for each batch of pages, so that a running transfer follows a change. Only whether the
   * transfer keeps an image of what the other side has is decided once, when it starts. `imageBytes` is the most that such an
   * image would hold then. @defaultValue always 'hybrid'
   */
  readonly profile?: (link: LinkId | undefined, imageBytes: number) => EncodingProfile
  /**
   * Returns the rate that the link is expected to give to this traffic, such as `shareBytesPerSecond` of a `RateAdvisor`. It is called for
   * each batch of pages. Codec and level are then chosen by their predicted cost, which measurements correct. If it returns undefined or
   * 0, the profile decides. @defaultValue the profile decides
   */
  readonly shareBytesPerSecond?: (link: LinkId | undefined) => number | undefined
  /**
   * The largest share of time, from 0 to 1, that may be spent on trying other methods where the link's rate is known. None is tried in
   * the last round. @defaultValue 0.01
   */
  readonly explorationRatio?: number
  /** The clock that measures how long methods take. @defaultValue the system's clock */
  readonly clock?: Clock
  /** The most memory that all kept baselines may take together. The one of least value is evicted first. @defaultValue 1 GiB */
  readonly baselineBytes?: number
  /**
   * The most baselines that are kept of one workload. The oldest is dropped first. Each migration makes one, and a workload that moves
   * back needs the newest. @defaultValue 2
   */
  readonly baselinesPerWorkload?: number
  /**
   * How many baselines of other workloads a transfer may use, up to 16, if the two nodes have none of the workload itself. This saves much
   * where machines were made from one image. Whoever sends a workload here can then copy content of such baselines into it, so leave this
   * at 0 where workloads of people who do not trust each other share a node. @defaultValue 0
   */
  readonly sharedBaselines?: number
  /**
   * A store in which baselines survive eviction from memory and the end of this process. Each is written in the background, and is read
   * when it is needed and no longer in memory. One that is larger than `baselineBytes` stays in memory only until it is written.
   * `baselinesPerWorkload` holds here too. The caller closes the store, after the codec.
   * @defaultValue none
   */
  readonly store?: BaselineStore
  /** The limits of decoders that are created without limits of their own. @defaultValue {@link DEFAULT_DECODE_LIMITS} */
  readonly limits?: DecodeLimits
  /** The logger for loaded codecs and baselines that are not kept. @defaultValue silent */
  readonly logger?: Logger
}

/** The default of `CodecOptions.baselineBytes`. It is enough for a few small workloads. @public */
export const DEFAULT_BASELINE_BYTES: number = 1024 ** 3

/** The numbers of the regions may come from a peer, so `numberPages` refuses them with an error of this package. */
const TRANSFER = { workload: checkString, regions: checkArray }

/** A {@link StateCodec} whose encoders have more statistics, and whose decoders can write pages straight into a memory. @public */
export interface PageCodec extends StateCodec, AsyncDisposable {
  encoder(options: Parameters<StateCodec['encoder']>[0]): PageEncoder
  decoder(options: Parameters<StateCodec['decoder']>[0]): PageDecoder
  /** Deletes the baselines of these workloads, from memory and from `store`. A transfer that uses one is not disturbed. */
  forget(workloads: readonly string[]): Promise<void>
  /** Frees all baselines, and stops writing to `store`. */
  close(): Promise<void>
}

/**
 * Creates encoders and decoders for the state of workloads, and keeps this node's baselines of them.
 *
 * Every profile except 'datacenter' keeps an image of what the other side has, which takes as much memory as the workload on each side.
 * 'datacenter' keeps one only if both sides have a baseline of the workload.
 *
 * @example
 * ```ts
 * import { createCodec } from '@dwcp/hde'
 * const regions = [{ pageBytes: 4096, lengthBytes: 4096, maxLengthBytes: 65536 }]
 * const [encoder, decoder] = [createCodec().encoder({ workload: 'w', regions }), createCodec().decoder({ workload: 'w', regions })]
 * const page = new Uint8Array(4096).fill(7)
 * for (const frame of await encoder.encode({ kind: 'pages', region: 0, pages: Uint32Array.of(0), bytes: page })) {
 *   console.log(frame.length, await decoder.decode(frame))
 * }
 * ```
 * @throws `RangeError` for invalid options. `encoder` and `decoder` throw `ERR_HDE_LIMIT` for regions that the format cannot describe.
 *
 * @public
 */
export function createCodec(options: CodecOptions = {}): PageCodec {
  return createCodecOn(loadKernels, options)
}

/** @internal Does the same as {@link createCodec}, with kernels that the caller provides. */
export function createCodecOn(load: () => Promise<Kernels>, options: CodecOptions = {}): PageCodec {
  checkOptions(options, {
    profile: checkFunction,
    shareBytesPerSecond: checkFunction,
    explorationRatio: numberIn({ min: 0, max: 1 }),
    clock: withMethods('monotonicMs'),
    baselineBytes: checkLimit,
    baselinesPerWorkload: checkLimit,
    sharedBaselines: checkLimit,
    store: withMethods('put', 'base'),
    logger: withMethods('warn'),
  })
  const {
    profile = () => 'hybrid' as const,
    baselineBytes = DEFAULT_BASELINE_BYTES,
    baselinesPerWorkload = 2,
    sharedBaselines = 0,
    limits = DEFAULT_DECODE_LIMITS,
    explorationRatio = 0.01,
    clock = systemClock,
    shareBytesPerSecond,
  } = options
  const logger = completeLogger(options.logger)
  checkLimits(limits)
  const baselines = new Baselines(baselineBytes, baselinesPerWorkload, sharedBaselines)
  let loading: Promise<Kernels> | undefined
  const kernels = (): Promise<Kernels> => {
    loading ??= load().then((loaded) => logBackends(loaded, logger))
    return loading
  }
  const archive =
    options.store &&
    new BaselineArchive({ store: options.store, images: async () => (await kernels()).images, perWorkload: baselinesPerWorkload, logger })
  const active = (): void => archive?.defer()
  /** Returns a copy of a baseline, which the caller closes. One that is only in the store stays in memory afterwards, if it fits. */
  const fetch = async (workload: string, digest: Digest): Promise<PageImage | undefined> => {
    const loaded = baselines.has(workload, digest) ? undefined : await archive?.load(workload, digest)
    if (loaded !== undefined && !baselines.keep(workload, digest, loaded)) return loaded
    const image = baselines.find(workload, digest)
    return image?.fork(image.regions)
  }
  const firstThatFits = async (
    workload: string,
    digests: readonly Digest[],
    layout: readonly PageRegion[],
  ): Promise<Candidate | undefined> => {
    for (const digest of digests) {
      const image = await fetch(workload, digest)
      if (image !== undefined && fitsRegions(image, layout)) return { digest, image }
      image?.close()
    }
    return undefined
  }
  const ownOf = (workload: string): readonly Digest[] => [...new Set([...baselines.own(workload), ...(archive?.own(workload) ?? [])])]
  const close = async (): Promise<void> => {
    await archive?.close()
    baselines.close()
  }
  const keeper = (workload: string) => (digest: Digest, image: PageImage | undefined, whole: boolean) => {
    if (whole && image !== undefined) archive?.save(workload, digest, image)
    if (whole && image !== undefined && baselines.keep(workload, digest, image)) return
    image?.close()
    const unfit = image === undefined ? 'this profile keeps no image' : 'it is larger than baselineBytes'
    logger.debug(
      { workload, digest, why: whole ? unfit : 'the transfer did not succeed' },
      'no baseline of this transfer was kept in memory',
    )
  }
  return {
    baselines(workload) {
      checkString('workload', workload)
      return [...new Set([...ownOf(workload), ...baselines.list(workload)])]
    },
    encoder(wanted) {
      checkFields('options', wanted, TRANSFER, { link: checkString, have: listOf(checkString) })
      const { workload, regions, link, have = [], keepsImage = false } = wanted
      const layout = numberPages(regions)
      const imageBytes = regions.reduce((sum, { image, lengthBytes }) => sum + (image === false ? 0 : lengthBytes), 0)
      const chosen = profileNamed(profile(link, imageBytes))
      // `have` lists the newest baseline first, and so does this list.
      const common = have.filter((digest) => ownOf(workload).includes(digest))
      const hasImage = keepsImage || chosen.image || common.length > 0
      const candidates = async (): Promise<Candidates> => {
        const own = await firstThatFits(workload, common, layout)
        if (own !== undefined) return { all: [own], own }
        const held = have.slice(0, MAX_SIBLINGS).flatMap((digest) => {
          const image = baselines.find(workload, digest)
          return image === undefined ? [] : [{ digest, image }]
        })
        const all = siblingsThatFit(layout, held).map(({ digest, image }) => ({ digest, image: image.fork(image.regions) }))
        return { all, own: undefined }
      }
      return new StateEncoder({
        kernels,
        active,
        profile: () => withImage(profileNamed(profile(link, imageBytes)), hasImage),
        costChoice: shareBytesPerSecond && new LiveChoice(() => shareBytesPerSecond(link), clock, { explorationRatio }),
        layout,
        hasImage,
        onFastLink: !chosen.image,
        candidates,
        keep: keeper(workload),
      })
    },
    async takeBaseline(wanted) {
      checkFields('options', wanted, TRANSFER)
      const found = await firstThatFits(wanted.workload, ownOf(wanted.workload), numberPages(wanted.regions))
      if (found === undefined) return undefined
      baselines.delete(wanted.workload, found.digest)
      archive?.abandon(wanted.workload)
      return found.image
    },
    async makeBaseline(wanted, fill) {
      checkFields('options', wanted, { ...TRANSFER, lengthBytes: numberIn({ min: 0 }) }, { link: checkString })
      checkFunction('fill', fill)
      const { lengthBytes, link, regions, workload } = wanted
      // Another node of this host, or a link for which no image is kept, brings pages sooner than the store does.
      const isStored = archive !== undefined && link !== undefined && profileNamed(profile(link, lengthBytes)).image
      if (!isStored && lengthBytes > baselineBytes)
        return logger.info(
          { workload, lengthBytes, baselineBytes },
          'the memory is too large for a baseline; the way back will send everything',
        )
      const image = (await kernels()).images.create(numberPages(regions))
      try {
        await fill(image)
      } catch (error) {
        image.close()
        throw error
      }
      // No other node has this image, so its name is random and not that of a state.
      const digest: Digest = `xxh3-128:${randomBytes(16).toString('hex')}`
      if (isStored) archive.save(workload, digest, image)
      if (!baselines.keep(workload, digest, image)) image.close()
    },
    async forget(workloads) {
      listOf(checkString)('workloads', workloads)
      baselines.forget(new Set(workloads))
      await archive?.forget(workloads)
    },
    close,
    [Symbol.asyncDispose]: close,
    decoder(wanted) {
      checkFields('options', wanted, TRANSFER)
      const { workload, regions, limits: decoderLimits = limits } = wanted
      checkLimits(decoderLimits)
      return new StateDecoder({
        kernels,
        active,
        workload,
        layout: numberPages(regions),
        limits: decoderLimits,
        findBaseline: (digest) => baselines.find(workload, digest),
        fetchBaseline: (digest) => fetch(workload, digest),
        baselines: () => baselines.list(workload),
        keep: keeper(workload),
      })
    },
  }
}

/** Returns as many of the siblings as there are page numbers for. */
function siblingsThatFit(layout: readonly PageRegion[], siblings: readonly Candidate[]): readonly Candidate[] {
  const fitting: Candidate[] = []
  for (const sibling of siblings) {
    const images = [...fitting, sibling].map(({ image }) => image)
    if (fitsPageNumbers(layout, images)) fitting.push(sibling)
  }
  return fitting
}

function profileNamed(name: EncodingProfile): Profile {
  if (!Object.hasOwn(PROFILES, name)) throw new RangeError(`profile ${name}: it must be one of ${Object.keys(PROFILES).join(', ')}`)
  return PROFILES[name]
}

function checkLimits(limits: DecodeLimits): void {
  const limit = (name: string, bytes: unknown): void => checkPositive(name, bytes, { max: Infinity })
  checkFields('limits', limits, { frameBytes: limit, chunkBytes: limit })
}

function logBackends(kernels: Kernels, logger: Logger): Kernels {
  logger.debug({ ...kernels.backends }, 'codecs loaded')
  return kernels
}
