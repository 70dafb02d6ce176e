// The image of a spec, its command, its settings and the options of its machine are released together, under one name: its version.
import type { WorkloadImage } from '@dwcp/interface'
import { digestOf } from './modules.js'
import { digestOfSettings } from './settings.js'
import type { WorkloadSpec } from './spec.js'

type Keys = Partial<Readonly<Record<keyof WorkloadSpec, unknown>>>

/** The keys that a machine takes only when it starts. */
const MACHINE_KEYS = ['ports', 'memory', 'cpus', 'cpu', 'disk', 'volumes', 'restart', 'allow'] as const
/** The keys of a machine that is made from a disk image. */
const INLINE_KEYS = ['ports', 'allow', 'bridge', 'memory', 'cpus', 'cpu', 'disk', 'disks', 'firmware', 'cloudInit'] as const
const PREFIX = 'image:'

/** The version of a machine that no spec has started. */
export const UNKNOWN_VERSION: string = `${PREFIX}unknown`

/** Whether a spec declares a virtual machine, by a definition or by an image. */
export const isMachine = ({ diskImage, image, machine }: Keys): boolean => (machine ?? image ?? diskImage) !== undefined

/** The files that the members keep for a spec: its container image, or its disk images. */
export const imagesIn = <Image>(spec: {
  readonly image?: Image | undefined
  readonly diskImage?: Image | undefined
  readonly diskImages?: Readonly<Record<string, Image>> | undefined
}): readonly Image[] => [spec.image ?? spec.diskImage, ...Object.values(spec.diskImages ?? {})].filter((one) => one !== undefined)

/** Gives a spec what `change` makes of each of its images, one after the other. */
export async function withImages(
  spec: WorkloadSpec,
  change: (image: string | WorkloadImage, ...path: string[]) => Promise<string | WorkloadImage>,
): Promise<WorkloadSpec> {
  const key = spec.diskImage === undefined ? 'image' : 'diskImage'
  const first = spec[key]
  const changed = first === undefined ? spec : { ...spec, [key]: await change(first, key) }
  const further = new Map<string, string | WorkloadImage>()
  for (const [disk, image] of Object.entries(spec.diskImages ?? {})) further.set(disk, await change(image, 'diskImages', disk))
  return further.size === 0 ? changed : { ...changed, diskImages: Object.fromEntries(further) }
}

/** What the driver of machines gets for a spec with `diskImage`. A part of cloud-init's data that is `true` is a secret of the machine. */
export function inlineOptionsOf(spec: WorkloadSpec): Readonly<Record<string, unknown>> | undefined {
  const { cloudInit, diskImage } = spec
  if (typeof diskImage !== 'string') return undefined
  const given = INLINE_KEYS.flatMap((key) => (spec[key] === undefined ? [] : [[key, spec[key]]]))
  const parts = Object.entries(cloudInit ?? {}).flatMap(([part, text]) => (text === undefined ? [] : [[part, true]]))
  const seed = cloudInit && { cloudInit: Object.fromEntries(parts) }
  const digestIn = (image: unknown): string => String(image).replace(/^sha256:/, '')
  const images = Object.entries(spec.diskImages ?? {}).map(([disk, image]) => ({ disk, digest: digestIn(image) }))
  return { ...Object.fromEntries(given), ...seed, digest: digestIn(diskImage), ...(images.length > 0 && { images }), isComplete: true }
}

/** What `apply` says of the further disks of a machine. The loop gives images only to a new machine, whether the old one is on or off. */
export function changeOfDisks(former: WorkloadSpec, next: WorkloadSpec): { readonly refusal?: string; readonly note?: string } {
  const [changed] = Object.entries(next.diskImages ?? {}).find(([disk, image]) => former.diskImages?.[disk] !== image) ?? []
  if (changed !== undefined && former.diskImage !== undefined)
    return {
      refusal:
        `"diskImages" cannot give the disk ${changed} a new image, since its machine exists already. ` +
        `Name the disk only in "disks", as ${changed}:SIZE. It keeps its data if the machine has it, and otherwise begins empty`,
    }
  const namesIn = ({ diskImages = {}, disks = [] }: WorkloadSpec): readonly string[] => [
    ...disks.map((text) => text.split(':')[0] ?? text),
    ...Object.keys(diskImages),
  ]
  const gone = [...new Set(namesIn(former))].filter((name) => !namesIn(next).includes(name))
  if (gone.length === 0) return {}
  const kept = `Their files are then moved into <the machine's directory>.saved. To keep a disk, name it in "disks" as NAME:SIZE`
  return { note: `its next start takes out the disks that the spec no longer names: ${gone.join(', ')}. ${kept}` }
}

export const isImageVersion = (program: string): boolean => program.startsWith(PREFIX)

/** The options of `run` that size the machine of an image. */
export const machineOptionsOf = (spec: Keys): Readonly<Record<string, unknown>> =>
  Object.fromEntries(MACHINE_KEYS.flatMap((key) => (spec[key] === undefined ? [] : [[key, spec[key]]])))

const DELETE = ':delete'

export const deletedVolumesOf = ({ volumes = [] }: Pick<WorkloadSpec, 'volumes'>): readonly string[] =>
  volumes.flatMap((text) => (text.endsWith(DELETE) ? [text.slice(0, -DELETE.length)] : []))

/** What a former revision has deleted may have been made again since, so going back to that revision must delete nothing. */
export const withoutDeletions = ({ volumes }: Keys): { readonly volumes?: readonly string[] } =>
  Array.isArray(volumes) ? { volumes: volumes.filter((text: string) => !text.endsWith(DELETE)) } : {}

/** What the rollouts release for a spec: the digest of its program, or the version of its image. */
export function programIn(spec: Keys): string | undefined {
  const { command, env, image, program } = spec
  if (typeof image !== 'string') return typeof program === 'string' ? program : undefined
  return PREFIX + digestOf(JSON.stringify([image, command, digestOfSettings(env), machineOptionsOf(spec)])).slice(-24)
}

/** The keys of a spec that need `image` or `diskImage`, if it lacks that, each with what it needs. */
export function strayImageKeys(spec: WorkloadSpec): readonly (readonly [key: string, needs: string])[] {
  const owners: Readonly<Record<'diskImage' | 'image', readonly (keyof WorkloadSpec)[]>> = {
    image: [...MACHINE_KEYS, 'command'],
    diskImage: [...INLINE_KEYS, 'diskImages'],
  }
  return [...new Set([...owners.image, ...owners.diskImage])].flatMap((key) => {
    const needs = (['image', 'diskImage'] as const).filter((owner) => owners[owner].includes(key))
    return spec[key] === undefined || needs.some((owner) => spec[owner] !== undefined) ? [] : [[key, `"${needs.join('" or "')}"`] as const]
  })
}
