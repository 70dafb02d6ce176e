// An image is too large for the store. Members keep it as a file, and each notes in the store which images it has.
import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '@dwcp/base'
import { DwcpError, SPOT_LABEL } from '@dwcp/interface/internal'
import * as v from 'valibot'
import type { Parts } from '../loop/parts.js'
import { refusal } from '../specs/check-specs.js'
import { imagesIn, inlineOptionsOf, machineOptionsOf } from '../specs/image-specs.js'
import { digestOf, isDigest } from '../specs/modules.js'
import type { Spec } from '../specs/spec.js'
import { deleteLive, putLive } from './store.js'

export const IMAGE_NOTES = 'images/'
/** How many members keep each image. */
const COPIES = 3
/** How many images of a spec are kept for a rollback, the current one included. */
const IMAGES_MAX = 3
/** An image stays this long after it has come, so that the spec which names it can follow. */
const GRACE_MS = 600_000
const PREFIX = 'sha256:'
const Digests = v.array(v.string())

/** The name by which a node knows the image that a spec names. */
export const fileOf = (image: string): string => image.slice(PREFIX.length)

/** The members that have an image, whether they answer or not. */
export const holdersOf = ({ store }: Pick<Parts, 'store'>, image: string): readonly string[] =>
  [...store.valuesUnder(IMAGE_NOTES, Digests)].flatMap(([node, digests]) => (digests.includes(fileOf(image)) ? [node] : []))

function answeringHoldersOf(parts: Parts, image: string): readonly string[] {
  const holders = holdersOf(parts, image)
  return holders.filter((id) => parts.node.fleet.nodes(id)[0]?.state === 'alive').sort()
}

/** Gets an image from any member that has it, unless this node has it. @throws `ERR_CORE_NO_IMAGE`, which is retryable */
export async function obtainImage(parts: Parts, image: string, signal: AbortSignal): Promise<void> {
  const { images, id } = parts.node
  if (await images.keep(fileOf(image))) return
  const holders = holdersOf(parts, image).filter((one) => one !== id)
  let why = holders.length === 0 ? 'no member has it' : `it is only on ${holders.join(' and ')}, which must come back`
  for (const holder of answeringHoldersOf(parts, image).filter((one) => one !== id)) {
    try {
      return await images.fetch(fileOf(image), holder, signal)
    } catch (error) {
      signal.throwIfAborted()
      why = `it has not come from ${holder} (${messageOf(error)})`
    }
  }
  const message = `the image ${image.slice(0, 19)} is needed, and ${why}. Applying the file of its spec uploads it again`
  throw new DwcpError('ERR_CORE_NO_IMAGE', message, { retryable: true })
}

/** Checks the options of the specs with images. @throws `ERR_CONTROL_SPEC` */
export async function checkImages({ node }: Parts, specs: readonly Spec[]): Promise<void> {
  for (const spec of specs) {
    if (spec.kind !== 'workload' || imagesIn(spec).length === 0) continue
    const inline = inlineOptionsOf(spec)
    const wrong = imagesIn(spec).findIndex((image) => typeof image !== 'string' || !isDigest(image))
    if (wrong >= 0)
      throw refusal([
        `${spec.name}: "${wrong > 0 ? 'diskImages' : spec.image === undefined ? 'diskImage' : 'image'}" must be sha256: and the digest of an uploaded one; a node reads no file and pulls nothing`,
      ])
    await node.images
      .check(inline === undefined ? machineOptionsOf(spec) : { inline })
      .catch((error: unknown) => Promise.reject(refusal([`${spec.name}: ${messageOf(error)}`])))
  }
}

/** Keeps the uploads that specs name. @throws `ERR_CORE_NO_IMAGE` with the digest of an image that no member can give */
export async function takeImages(parts: Parts, specs: readonly Spec<string>[], signal: AbortSignal): Promise<void> {
  const named = specs.flatMap((spec) => (spec.kind === 'workload' ? imagesIn(spec).map((image) => ({ image, spec })) : []))
  for (const { image, spec } of named) {
    if (!(await parts.node.images.keep(fileOf(image)))) {
      if (answeringHoldersOf(parts, image).some((holder) => holder !== parts.node.id)) continue
      if (!(await fetchUpload(parts, image, signal)))
        throw new DwcpError('ERR_CORE_NO_IMAGE', `${spec.name}: no member that answers has the image ${image}: upload it first`)
    }
    await noteImages(parts, signal)
  }
}

/** Behind a load balancer, the upload may have gone to another member. @returns whether one had it */
async function fetchUpload({ node }: Parts, image: string, signal: AbortSignal): Promise<boolean> {
  const { incoming, learners } = node.group.status().members
  const others = node.fleet
    .nodes()
    .filter(({ id, isSelf, state }) => !isSelf && state === 'alive' && [...incoming, ...learners].includes(id))
  for (const { id } of others) {
    const isFetched = await node.images.fetch(fileOf(image), id, signal).then(
      () => true,
      () => false,
    )
    signal.throwIfAborted()
    if (isFetched) return true
  }
  return false
}

/**
 * Deletes the images of this member that no spec needs, and fetches one that has too few copies if it is this member's turn.
 * @returns whether there is more to do, even if nothing changes.
 */
export async function tendImages(parts: Parts): Promise<boolean> {
  const { node, store } = parts
  if (store.revision < 0) return false
  const kept = await node.images.list()
  const isSpare = ([file, atMs]: readonly [string, number], needed: ReadonlySet<string>): boolean =>
    !needed.has(PREFIX + file) && Math.abs(store.clock.nowMs() - atMs) >= GRACE_MS
  let needed = neededImages(parts)
  if ([...kept].some((one) => isSpare(one, needed))) {
    // A member that has been away must not go by old specs.
    await store.sync(store.closing)
    needed = neededImages(parts)
    for (const one of await node.images.list()) if (isSpare(one, needed)) await node.images.remove(one[0])
  }
  await noteImages(parts, store.closing)
  const due = [...needed].find((image) => !kept.has(fileOf(image)) && nextHoldersOf(parts, image).includes(node.id))
  if (due !== undefined) await obtainImage(parts, due, store.closing)
  return due !== undefined || [...kept.keys()].some((file) => !needed.has(PREFIX + file))
}

async function noteImages({ node, store }: Parts, signal: AbortSignal): Promise<void> {
  const key = IMAGE_NOTES + node.id
  const digests = [...(await node.images.list()).keys()]
  if (isDeepStrictEqual(digests, store.get(key)?.value ?? [])) return
  await store.use(signal, (kv, options) => kv.txn([digests.length === 0 ? deleteLive(key) : putLive(key, digests)], options))
}

/** The newest images of each spec, and those that its machine has or may go back to. Specs of a later version count too. */
function neededImages({ contents }: Parts): ReadonlySet<string> {
  const needed = new Set<string>()
  for (const name of contents.imageSpecs()) {
    const newest = new Set<string>()
    for (const { isNeeded, spec } of contents.revisions({ kind: 'workload', name }).toReversed()) {
      const images = imagesIn(spec).filter((image) => typeof image === 'string' && isDigest(image))
      if (images.length > 0 && (newest.add(String(images)).size <= IMAGES_MAX || isNeeded))
        for (const image of images) needed.add(String(image))
    }
  }
  return needed
}

/** The members that are to get a copy now. All members rank them alike, and each image has another order. */
function nextHoldersOf(parts: Parts, image: string): readonly string[] {
  const holders = answeringHoldersOf(parts, image)
  if (holders.length === 0) return []
  const { incoming, learners } = parts.node.group.status().members
  return parts.node.fleet
    .nodes()
    .filter(({ id, state }) => state === 'alive' && [...incoming, ...learners].includes(id) && !holders.includes(id))
    .filter(({ disk, domain, labels = {} }) => disk === undefined && domain !== 'untrusted' && !(SPOT_LABEL in labels))
    .map(({ id }) => ({ id, rank: digestOf(image + id) }))
    .sort((one, other) => (one.rank < other.rank ? -1 : 1))
    .slice(0, Math.max(0, COPIES - holders.length))
    .map(({ id }) => id)
}
