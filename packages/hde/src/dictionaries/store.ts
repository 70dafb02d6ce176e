import { checkBytes, checkFunction, checkOneOf, checkString, withMethods, withoutUndefined } from '@dwcp/base'
import { type Digest, type Logger, silentLogger } from '@dwcp/interface'
import { checkLength, checkLimit, checkOptions } from '../arguments.js'
import { limitExceeded } from '../errors.js'
import { digestOf } from './name.js'
import { Reservoir } from './reservoir.js'
import type { DictionaryStore, SampleForm } from './store-types.js'
import { bestDictionary } from './training.js'

/** The options of {@link createDictionaryStore}. @public */
export interface DictionaryStoreOptions {
  /**
   * The most bytes that all dictionaries may take. The least recently used one is dropped first, and those that encode nothing any more
   * before the others. @defaultValue 1 MiB
   */
  readonly bytes?: number
  /** The length of a dictionary that is trained here. @defaultValue 16 KiB, which was best for documents of about 1 KiB */
  readonly dictionaryBytes?: number
  /** The most bytes that the samples of one kind may take. There are at most 1,000 of them. @defaultValue 1 MiB */
  readonly sampleBytes?: number
  /** The most kinds of objects. @defaultValue 32 */
  readonly kinds?: number
  /**
   * A dictionary is trained in the background after this many objects of a kind. The number doubles each time that the training changes
   * nothing, up to 64 times this one. @defaultValue 500
   */
  readonly trainAfterObjects?: number
  /** Chooses which samples are kept, by numbers from 0 to below 1. @defaultValue `Math.random` */
  readonly random?: () => number
  /** The logger for the results of training in the background. @defaultValue silent */
  readonly logger?: Logger
}

const DEFAULTS = { bytes: 1 << 20, dictionaryBytes: 16 << 10, sampleBytes: 1 << 20, kinds: 32, trainAfterObjects: 500 } as const
const SAMPLES = 1_000
const MAX_INTERVAL_FACTOR = 64
/** How many hexadecimal digits of a digest are in a frame. */
const NAME_DIGITS = 16

/**
 * Creates a store of dictionaries for {@link encodeObject} and {@link encodeDocuments}.
 *
 * @example
 * ```ts
 * import { createDictionaryStore, decodeObject, encodeObject } from '@dwcp/hde'
 * const [ours, theirs] = [createDictionaryStore(), createDictionaryStore()]
 * const object = new TextEncoder().encode('{"node":"a","phase":"Ready"}')
 * const frame = await encodeObject(object, { dictionaries: ours, kind: 'node' })
 * const digest = ours.current('node')
 * if (digest !== undefined) theirs.add(ours.get(digest) ?? new Uint8Array())
 * console.log((await decodeObject(frame, { dictionaries: theirs })).length)
 * ```
 * @public
 */
export function createDictionaryStore(options: DictionaryStoreOptions = {}): DictionaryStore {
  const limits = { bytes: checkLimit, sampleBytes: checkLimit, kinds: checkLimit, trainAfterObjects: checkLimit }
  checkOptions(options, { ...limits, dictionaryBytes: checkLength, random: checkFunction, logger: withMethods('warn') })
  return new MemoryDictionaryStore(options)
}

interface Kind {
  form: SampleForm | undefined
  reservoir: Reservoir
  current: Digest | undefined
  intervalFactor: number
  training: Promise<Digest | undefined> | undefined
}

class MemoryDictionaryStore implements DictionaryStore {
  readonly #options: Required<DictionaryStoreOptions>
  readonly #kinds = new Map<string, Kind>()
  /** The dictionaries by the first digits of their digests, the least recently used one first. */
  readonly #held = new Map<string, { readonly digest: Digest; readonly bytes: Uint8Array }>()
  #heldBytes = 0

  constructor(options: DictionaryStoreOptions) {
    this.#options = { ...DEFAULTS, random: Math.random, logger: silentLogger, ...withoutUndefined(options) }
  }

  add(dictionary: Uint8Array): Digest {
    checkBytes('dictionary', dictionary)
    const limit = this.#options.bytes
    if (dictionary.length > limit) throw limitExceeded('a dictionary', dictionary.length, limit, 'make the store larger')
    const digest = digestOf(dictionary)
    const name = nameOf(digest)
    if (this.get(digest) !== undefined) return digest
    this.#remove(name)
    this.#held.set(name, { digest, bytes: dictionary })
    this.#heldBytes += dictionary.length
    this.#makeRoom(name)
    return digest
  }

  get(digest: Digest): Uint8Array | undefined {
    const name = nameOf(digest)
    const found = this.#held.get(name)
    if (found === undefined || name.length < NAME_DIGITS || !found.digest.startsWith(digest)) return undefined
    this.#held.delete(name)
    this.#held.set(name, found)
    return found.bytes
  }

  current(kind: string): Digest | undefined {
    checkString('kind', kind)
    return this.#kinds.get(kind)?.current
  }

  use(kind: string, digest: Digest): void {
    const held = this.#held.get(nameOf(digest))
    if (held === undefined) throw new RangeError(`the dictionary ${digest} is not in this store: add it first`)
    this.#kindOf(kind).current = held.digest
  }

  sample(kind: string, form: SampleForm, make: () => Uint8Array): void {
    checkOneOf('form', form, ['bytes', 'json', 'msgpack'])
    checkFunction('make', make)
    const held = this.#kindOf(kind)
    held.form ??= form
    if (held.form !== form) throw new RangeError(`objects of the kind ${kind} are ${held.form}, not ${form}: use another kind for these`)
    held.reservoir.offer(make)
    if (held.training !== undefined || held.reservoir.seen < held.intervalFactor * this.#options.trainAfterObjects) return
    this.train(kind).then(
      (digest) => this.#options.logger.debug({ kind, digest }, 'a training of dictionaries has finished'),
      // Objects are still encoded, with the current dictionary or without one. The next training may succeed.
      (error: unknown) => this.#options.logger.warn({ kind, error }, 'training a dictionary failed: the current one stays in use'),
    )
  }

  train(kind: string, options: { readonly signal?: AbortSignal } = {}): Promise<Digest | undefined> {
    checkString('kind', kind)
    checkOptions(options)
    const held = this.#kinds.get(kind)
    if (held === undefined) return Promise.resolve(undefined)
    held.training ??= this.#train(held, options.signal).finally(() => {
      held.training = undefined
    })
    return held.training
  }

  retire(digest: Digest): void {
    checkString('digest', digest)
    for (const kind of this.#kinds.values()) if (kind.current === digest) kind.current = undefined
  }

  async #train(kind: Kind, signal: AbortSignal | undefined): Promise<Digest | undefined> {
    const samples = kind.reservoir.objects
    kind.reservoir = this.#reservoir()
    const before = kind.current
    const held = before === undefined ? undefined : this.get(before)
    const best = await bestDictionary(samples, kind.form ?? 'bytes', held, this.#options.dictionaryBytes, signal)
    if (best === undefined) kind.current = undefined
    else if (best !== held) kind.current = this.add(best)
    kind.intervalFactor = kind.current === before ? Math.min(MAX_INTERVAL_FACTOR, 2 * kind.intervalFactor) : 1
    return kind.current
  }

  #kindOf(name: string): Kind {
    checkString('kind', name)
    const found = this.#kinds.get(name)
    if (found !== undefined) return found
    if (this.#kinds.size >= this.#options.kinds)
      throw limitExceeded('kinds of objects', this.#kinds.size + 1, this.#options.kinds, 'raise kinds')
    const kind: Kind = { form: undefined, reservoir: this.#reservoir(), current: undefined, intervalFactor: 1, training: undefined }
    this.#kinds.set(name, kind)
    return kind
  }

  #reservoir(): Reservoir {
    return new Reservoir(SAMPLES, this.#options.sampleBytes, this.#options.random)
  }

  #makeRoom(newest: string): void {
    const isUsed = ({ digest }: { digest: Digest }): boolean => [...this.#kinds.values()].some(({ current }) => current === digest)
    for (const used of [false, true]) {
      for (const [name, held] of this.#held) {
        if (this.#heldBytes <= this.#options.bytes) return
        if (name === newest || isUsed(held) !== used) continue
        this.retire(held.digest)
        this.#remove(name)
      }
    }
  }

  #remove(name: string): void {
    this.#heldBytes -= this.#held.get(name)?.bytes.length ?? 0
    this.#held.delete(name)
  }
}

function nameOf(digest: Digest): string {
  checkString('digest', digest)
  return digest.slice('sha-256:'.length, 'sha-256:'.length + NAME_DIGITS)
}
