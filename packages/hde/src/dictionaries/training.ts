import { setImmediate } from 'node:timers/promises'
import { dictionaryBackend, zstdTrain } from '@dwcp/native-rdma/codec'
import { encodeBatch } from '../documents/batch.js'
import { BYTE_FORMS } from '../documents/forms.js'
import { documentDictionary, loadDictionary } from '../documents/loaded-dictionary.js'
import { DEFAULT_DOCUMENT_LIMITS } from '../documents/session.js'
import { deltaKernelsOnce } from '../kernels.js'
import { packObject } from './objects.js'
import type { SampleForm } from './store-types.js'

const MIN_SAMPLES = 16
/** One sample in this many is used to test dictionaries, and not to train them. */
const SAMPLES_PER_TEST = 5
const MAX_TEST_SAMPLES = 32
/** A new dictionary must make the test samples shorter by this factor, because sending it to peers costs bytes too. */
const MAX_SIZE_RATIO = 0.95

/** Trains a new dictionary. @returns the new one, the current one or none, whichever makes the test samples shortest. */
export async function bestDictionary(
  samples: readonly Uint8Array[],
  form: SampleForm,
  current: Uint8Array | undefined,
  dictionaryBytes: number,
  signal: AbortSignal | undefined,
): Promise<Uint8Array | undefined> {
  if (samples.length < MIN_SAMPLES) return current
  const tried = samples.filter((_, index) => index % SAMPLES_PER_TEST === 0).slice(0, MAX_TEST_SAMPLES)
  const trained = samples.filter((_, index) => index % SAMPLES_PER_TEST > 0)
  const fresh = await train(trained, form, dictionaryBytes)
  signal?.throwIfAborted()
  const cost = async (dictionary: Uint8Array | undefined): Promise<number> => {
    let bytes = 0
    for (const object of tried) {
      // This runs in the background, so the event loop gets a turn after each sample.
      await setImmediate()
      bytes += (await encodeSample(object, form, dictionary)).length
    }
    signal?.throwIfAborted()
    return bytes
  }
  let best: Uint8Array | undefined
  let bytes = await cost(undefined)
  const currentBytes = current === undefined ? Number.POSITIVE_INFINITY : await cost(current)
  if (currentBytes < bytes) [best, bytes] = [current, currentBytes]
  return fresh !== undefined && (await cost(fresh)) < MAX_SIZE_RATIO * bytes ? fresh : best
}

async function train(samples: readonly Uint8Array[], form: SampleForm, dictionaryBytes: number): Promise<Uint8Array | undefined> {
  if (form !== 'bytes') return documentDictionary(await deltaKernelsOnce(), samples, form, dictionaryBytes)
  return dictionaryBackend().canTrain ? zstdTrain(samples, { dictionaryBytes }) : undefined
}

async function encodeSample(object: Uint8Array, form: SampleForm, dictionary: Uint8Array | undefined): Promise<Uint8Array> {
  if (form === 'bytes') return packObject(object, dictionary)
  const kernels = await deltaKernelsOnce()
  const loaded = dictionary === undefined ? undefined : await loadDictionary(kernels, dictionary)
  const batch = { form: BYTE_FORMS[form], formers: [undefined], dictionary: loaded }
  return encodeBatch(kernels, batch, [object], DEFAULT_DOCUMENT_LIMITS)
}
