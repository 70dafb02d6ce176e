// Reads an OCI layout (https://github.com/opencontainers/image-spec) and what `docker save` writes.
import { createHash } from 'node:crypto'
import { parseJsonText, readStreamLimited } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import { badImage, type ImageFiles } from './archive.js'

/** A file of an image. */
export interface Blob extends WorkloadImage {
  readonly name: string
  /** The SHA-256 that its name promises. The layers of older versions of Docker have none. */
  readonly digest: string | undefined
}

/** What an image says about its process. */
export interface ImageConfig {
  readonly Entrypoint: readonly string[]
  readonly Cmd: readonly string[]
  readonly Env: readonly string[]
  readonly User: string
  readonly WorkingDir: string
  readonly StopSignal: string
  readonly ExposedPorts: Readonly<Record<string, unknown>>
  readonly Volumes: Readonly<Record<string, unknown>>
}

export interface Image {
  /** The SHA-256 of its configuration, which covers all layers. Docker calls it the image's ID. */
  readonly id: string
  readonly configFile: Blob
  readonly config: ImageConfig
  /** The lowest comes first. `diffId` is the SHA-256 of the layer when it is not compressed. */
  readonly layers: readonly (Blob & { readonly diffId: string })[]
}

const MAX_JSON_BYTES = 4 << 20
const MAX_LAYERS = 128
const MAX_INDEX_DEPTH = 4
const NAME_ANNOTATIONS = ['org.opencontainers.image.ref.name', 'io.containerd.image.name']

const Digest = v.pipe(v.string(), v.regex(/^sha256:[0-9a-f]{64}$/, 'it must be a digest of the form sha256:…'))
const Word = v.pipe(v.string(), v.excludes('\0', 'it must not have a null character'))
const Words = v.nullish(v.array(Word), [])
export const ConfigSchema: v.GenericSchema<unknown, ImageConfig> = v.object({
  Entrypoint: Words,
  Cmd: Words,
  Env: Words,
  User: v.nullish(Word, ''),
  WorkingDir: v.nullish(Word, ''),
  StopSignal: v.nullish(Word, ''),
  ExposedPorts: v.nullish(v.record(v.string(), v.unknown()), {}),
  Volumes: v.nullish(v.record(v.string(), v.unknown()), {}),
})
const ConfigFile = v.object({
  os: v.string(),
  architecture: v.string(),
  config: v.nullish(ConfigSchema, {}),
  rootfs: v.object({ diff_ids: v.nullish(v.array(Digest), []) }),
})
const Descriptor = v.object({
  digest: Digest,
  platform: v.nullish(v.object({ os: v.string(), architecture: v.string() })),
  annotations: v.nullish(v.record(v.string(), v.string()), {}),
})
const Index = v.object({ manifests: v.nullish(v.array(Descriptor), []) })
const IndexOrManifest = v.object({ ...Index.entries, config: v.optional(Descriptor), layers: v.nullish(v.array(Descriptor), []) })
const Saved = v.array(
  v.object({ Config: v.string(), RepoTags: v.nullish(v.array(v.string()), []), Layers: v.nullish(v.array(v.string()), []) }),
)

interface Names {
  readonly config: string
  readonly layers: readonly string[]
}

/**
 * Finds the image for linux/amd64, and verifies all its files but the layers.
 *
 * @param tag - Chooses among several images.
 * @throws `ERR_MACHINE_IMAGE`
 */
export async function readImage(files: ImageFiles, tag?: string): Promise<Image> {
  // Docker writes both since version 25, and its index may list platforms whose files it has left out.
  if (!(await files('manifest.json'))) return imageOf(files, await namesInLayout(files, tag))
  const saved = await namesInSaved(files, tag)
  const { value } = await readJson(await blobOf(files, saved.config), ConfigFile)
  if (isForMachines(value) || !(await files('index.json'))) return imageOf(files, saved)
  // Its manifest.json has only the platform of the host that has saved it. If the index has no better one, that is the one to refuse.
  return imageOf(files, await namesInLayout(files, tag).catch(() => saved))
}

async function imageOf(files: ImageFiles, names: Names): Promise<Image> {
  const configFile = await blobOf(files, names.config)
  const { digest: id, value } = await readJson(configFile, ConfigFile)
  const { architecture, config, os, rootfs } = value
  if (!isForMachines(value)) throw badImage(`it is for ${os}/${architecture}, and machines are linux/amd64`)
  const count = names.layers.length
  if (count === 0 || count > MAX_LAYERS) throw badImage(`it has ${count} layers, and 1 to ${MAX_LAYERS} are allowed`)
  if (rootfs.diff_ids.length !== count) throw badImage(`it has ${count} layers, and its configuration names ${rootfs.diff_ids.length}`)
  const layers = names.layers.map(async (name, index) => ({ ...(await blobOf(files, name)), diffId: hexOf(rootfs.diff_ids[index] ?? '') }))
  return { id, configFile, config, layers: await Promise.all(layers) }
}

/** Passes pieces on, and throws after the last one if they have another digest. */
export async function* verified(pieces: AsyncIterable<Uint8Array>, digest: string | undefined, what: string): AsyncGenerator<Uint8Array> {
  if (digest === undefined) return yield* pieces
  const hash = createHash('sha256')
  for await (const piece of pieces) {
    hash.update(piece)
    yield piece
  }
  const found = hash.digest('hex')
  if (found !== digest) throw badImage(`${what} is damaged: it has the digest sha256:${found}, and should have sha256:${digest}`)
}

async function namesInSaved(files: ImageFiles, tag: string | undefined): Promise<Names> {
  const { value } = await readJson(await blobOf(files, 'manifest.json'), Saved)
  const chosen = choose(value, tag, ({ Config, RepoTags }) => ({ identity: Config, tags: RepoTags }))
  return { config: chosen.Config, layers: chosen.Layers }
}

async function namesInLayout(files: ImageFiles, tag: string | undefined): Promise<Names> {
  if (!(await files('index.json')))
    throw badImage('it has neither the index.json of an OCI layout nor the manifest.json of "docker save". "docker export" writes no image')
  let { manifests } = (await readJson(await blobOf(files, 'index.json'), Index)).value
  for (let depth = 0; depth < MAX_INDEX_DEPTH; depth++) {
    const fitting = manifests.filter(({ platform }) => !platform || isForMachines(platform))
    const platforms = manifests.map(({ platform }) => `${platform?.os}/${platform?.architecture}`)
    if (fitting.length === 0 && manifests.length > 0) throw badImage(`it is for ${platforms.join(', ')}, and machines are linux/amd64`)
    // Of the variants of one platform, the first suits the most processors.
    const chosen = choose(depth === 0 ? fitting : fitting.slice(0, 1), depth === 0 ? tag : undefined, ({ annotations, digest }) => ({
      identity: digest,
      tags: NAME_ANNOTATIONS.flatMap((name) => annotations[name] ?? []),
    }))
    const { config, layers, ...index } = (await readJson(await blobOf(files, blobName(chosen.digest)), IndexOrManifest)).value
    if (config !== undefined) return { config: blobName(config.digest), layers: layers.map((layer) => blobName(layer.digest)) }
    manifests = index.manifests
  }
  throw badImage(`its indexes are nested more than ${MAX_INDEX_DEPTH} deep`)
}

function choose<Entry>(
  entries: readonly Entry[],
  tag: string | undefined,
  describe: (entry: Entry) => { readonly identity: string; readonly tags: readonly string[] },
): Entry {
  const fits = (name: string): boolean => name === tag || name.endsWith(`/${tag}`) || name.endsWith(`:${tag}`)
  const fitting = entries.filter((entry) => tag === undefined || describe(entry).tags.some(fits))
  const count = new Set(fitting.map((entry) => describe(entry).identity)).size
  if (count === 1 && fitting[0] !== undefined) return fitting[0]
  if (entries.length === 0) throw badImage('it lists no image')
  const tags = entries.flatMap((entry) => describe(entry).tags).slice(0, 20)
  const what = count === 0 ? `no image with the tag ${tag}` : `${count} images, so write its path as PATH:TAG`
  throw badImage(`it has ${what}. Its tags are: ${tags.join(', ') || 'none'}`)
}

const isForMachines = ({ architecture, os }: Readonly<Record<'os' | 'architecture', string>>): boolean =>
  os === 'linux' && architecture === 'amd64'
const hexOf = (digest: string): string => digest.slice('sha256:'.length)
const blobName = (digest: string): string => `blobs/sha256/${hexOf(digest)}`

async function blobOf(files: ImageFiles, name: string): Promise<Blob> {
  const file = await files(name)
  if (file === undefined) throw badImage(`it lacks its file ${name.slice(0, 200)}`)
  // Podman names a layer "<its digest>.tar" whether it is compressed or not, so only its diff ID is verified.
  const [, ofBlob, ofConfig] = /^(?:blobs\/sha256\/([0-9a-f]{64})|([0-9a-f]{64})\.json)$/.exec(name) ?? []
  return { ...file, name, digest: ofBlob ?? ofConfig }
}

async function readJson<Value>(blob: Blob, schema: v.GenericSchema<unknown, Value>): Promise<{ digest: string; value: Value }> {
  const { digest, name } = blob
  const bytes = await readStreamLimited(verified(blob.stream(), digest, name), name, { maxBytes: MAX_JSON_BYTES, refuse: badImage })
  const json = parseJsonText(String(bytes), (reason, cause) => badImage(`${name} is not JSON: ${reason}`, cause))
  const parsed = v.safeParse(schema, json, { abortEarly: true })
  if (parsed.success) return { digest: createHash('sha256').update(bytes).digest('hex'), value: parsed.output }
  const [issue] = parsed.issues
  throw badImage(`${name} has a mistake in "${v.getDotPath(issue) ?? ''}": ${issue.message.slice(0, 200)}`)
}
