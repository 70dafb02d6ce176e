import { setImmediate } from 'node:timers/promises'
import { isDwcpError } from '@dwcp/interface'
import { digestOf, nameOfDigest } from '../dictionaries/name.js'
import { corrupt } from '../errors.js'
import type { DeltaKernels } from '../kernels.js'
import { decodeBatch, encodeBatch, type LoadedDictionary } from './batch.js'
import { BYTE_FORMS, type Form, JSON_TEXTS, MSGPACK } from './forms.js'
import { trainModel } from './model.js'

// A dictionary for documents consists of some documents of the kind. Both sides let their columns learn from them. So they already know the
// structure, the keys, the common texts and the sizes of numbers when they start.

const MAGIC = Buffer.from('DWDD')
const FORM_AT = MAGIC.length
const FRAME_AT = MAGIC.length + 1
/** The limits of a dictionary. They prevent that one from a peer fills the memory or blocks this thread for more than 50 ms. */
const LIMITS = { documents: 4_096, nodes: 1 << 14, documentBytes: 1 << 20 } as const
/** The most documents in a dictionary. With four times as many, frames were at most 3 % shorter, and loading took four times as long. */
const MAX_DOCUMENTS = 64
const TRIES = 8

/** Makes a dictionary of as many samples as fit. @returns undefined if not even one does. */
export async function documentDictionary(
  kernels: DeltaKernels,
  samples: readonly Uint8Array[],
  name: keyof typeof BYTE_FORMS,
  dictionaryBytes: number,
): Promise<Uint8Array | undefined> {
  const form = BYTE_FORMS[name]
  let count = Math.min(MAX_DOCUMENTS, samples.length)
  for (let left = TRIES; left > 0 && count > 0; left -= 1) {
    // This runs in the background, so the event loop gets a turn after each attempt.
    await setImmediate()
    const frame = await frameOf(kernels, form, samples.slice(0, count))
    const bytes = FRAME_AT + (frame?.length ?? 0)
    if (frame !== undefined && bytes <= dictionaryBytes) return new Uint8Array(Buffer.concat([MAGIC, Uint8Array.of(form.code), frame]))
    count = frame === undefined ? count >> 1 : Math.floor((0.95 * count * (dictionaryBytes - FRAME_AT)) / frame.length)
  }
  return undefined
}

/** Encodes the samples. @returns undefined if they exceed the limits of a dictionary. */
async function frameOf(kernels: DeltaKernels, form: Form<Uint8Array>, samples: readonly Uint8Array[]): Promise<Uint8Array | undefined> {
  try {
    return await encodeBatch(kernels, { form, formers: samples.map(() => undefined) }, samples, LIMITS)
  } catch (error) {
    if (isDwcpError(error, 'ERR_HDE_LIMIT')) return undefined
    throw error
  }
}

const known = new WeakMap<Uint8Array, Promise<LoadedDictionary>>()

/** Prepares a dictionary for use. The result is cached as long as its bytes are in memory. @throws `ERR_HDE_CORRUPT`, `ERR_HDE_LIMIT` */
export function loadDictionary(kernels: DeltaKernels, dictionary: Uint8Array): Promise<LoadedDictionary> {
  const loaded = known.get(dictionary) ?? readDictionary(kernels, dictionary)
  known.set(dictionary, loaded)
  return loaded
}

async function readDictionary(kernels: DeltaKernels, dictionary: Uint8Array): Promise<LoadedDictionary> {
  const form = dictionary[FORM_AT] === JSON_TEXTS.code ? JSON_TEXTS : MSGPACK
  if (Buffer.compare(dictionary.subarray(0, MAGIC.length), MAGIC) !== 0 || dictionary[FORM_AT] !== form.code) {
    throw corrupt('a dictionary that is not for documents')
  }
  const documents = await decodeBatch(kernels, { form, formers: [] }, dictionary.subarray(FRAME_AT), LIMITS)
  return {
    name: nameOfDigest(digestOf(dictionary)),
    model: trainModel(documents.map((document) => form.nodeOf(document))),
    reference: form.canonical(documents),
  }
}
