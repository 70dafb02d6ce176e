// The volumes of an image's machine. Each is a disk that follows the two roots, and keeps its place among them for good.
import { posix } from 'node:path'
import { unescape } from 'node:querystring'
import { bytesOf } from './definition.js'
import { machineError } from './errors.js'

export interface Volume {
  readonly name: string
  /** Where the command finds it. */
  readonly path: string
  /** A size with its unit. The disk may have grown beyond it. */
  readonly size: string
}

/** The disks 0 and 1 take turns in holding the image, so that a new version can be written while the old one runs. */
export const ROOTS = 2
/** Ends the other options in the name of a definition. A machine of 3.1.0 lacks it, and has one disk. */
const MARK = `,roots=${ROOTS}`
const MAX_VOLUMES = 8
const DEFAULT_SIZE = '8GiB'
const ASIDE = '/volumes'
const NAME = /^[A-Za-z0-9][\w.-]{0,39}$/
const RESERVED_PATH = /^\/($|(dev|proc|sys)($|\/))/

/** Reads what a user gives as `NAME:PATH[:SIZE]`. Without a size, `size` is empty. @throws `ERR_MACHINE_DEFINITION` */
export function parseVolumes(texts: unknown = []): readonly Volume[] {
  if (!Array.isArray(texts) || texts.length > MAX_VOLUMES) throw refusal(`must be a list of ${MAX_VOLUMES} at most`)
  const volumes = texts.map((text: unknown) => {
    const [, name = '', path = '', size = ''] = (typeof text === 'string' && /^([^:]*):(\/[^:]*)(?::([^:]+))?$/.exec(text)) || []
    if (NAME.test(name)) return checked({ name, path: normalized(path), size: size.replaceAll(/\s/g, '') })
    const form = 'NAME:PATH or NAME:PATH:SIZE, as in data:/data:20GiB. A folder of the host cannot be mounted'
    throw refusal(`must each be ${form}, and ${JSON.stringify(String(text).slice(0, 60))} is none`)
  })
  if (new Set(volumes.map(({ name }) => name)).size < volumes.length) throw refusal('have a name twice')
  return volumes
}

/**
 * The volumes after a start. Those that exist all stay, in their order: one that is named again gets that path, and may grow. If
 * another is there and is not named, that goes below {@link ASIDE}, so that the volumes of any earlier start can be named again.
 *
 * @param declared - The paths of the image's `VOLUME`. Each gets a volume, unless it lies in one.
 * @throws `ERR_MACHINE_DEFINITION`
 */
export function mergeVolumes(former: readonly Volume[], given: readonly Volume[], declared: readonly string[]): readonly Volume[] {
  const all = new Map(former.map((volume) => [volume.name, volume]))
  for (const { name, path, size } of given) {
    const had = all.get(name)?.size
    const other = former.find((volume) => volume.path === path && !given.some((one) => one.name === volume.name))
    if (had !== undefined && other !== undefined) all.set(other.name, { ...other, path: `${ASIDE}/${other.name}` })
    all.set(name, { name, path, size: had === undefined ? size || DEFAULT_SIZE : bytesOf(size) > bytesOf(had) ? size : had })
  }
  for (const path of declared.map(normalized).toSorted()) {
    // Those folders are the kernel's, and hold nothing that could be kept.
    if (RESERVED_PATH.test(path) || [...all.values()].some((volume) => `${path}/`.startsWith(`${volume.path}/`))) continue
    const word = /[A-Za-z0-9][\w.-]{0,31}/.exec(posix.basename(path))?.[0] ?? 'volume'
    let name = word
    for (let count = 2; all.has(name); count++) name = `${word}-${count}`
    all.set(name, checked({ name, path, size: DEFAULT_SIZE }))
    if (all.size > MAX_VOLUMES) break
  }
  const volumes = [...all.values()]
  if (volumes.length > MAX_VOLUMES) throw refusal(`may be ${MAX_VOLUMES} at most, with those that exist and those that the image declares`)
  for (const { name, path } of volumes) {
    const first = volumes.find((other) => other.path === path)?.name
    if (first !== name) throw refusal(`name ${path} for ${name}, where ${first} is mounted: use that name, or give ${first} another path`)
  }
  return volumes
}

/** What the name of a definition ends with. Undefined stands for a machine of 3.1.0. */
export function volumesText(volumes: readonly Volume[] | undefined): string {
  if (volumes === undefined) return ''
  const pathText = (path: string): string => encodeURIComponent(path).replaceAll('%2F', '/')
  return MARK + volumes.map(({ name, path, size }) => `,volume=${name}:${pathText(path)}:${size}`).join('')
}

/** Takes the name of a definition apart, which may come from another node. What it cannot read is left out. */
export function splitVolumes(name: string): { readonly rest: string; readonly volumes: readonly Volume[] | undefined } {
  const [rest = '', own] = name.split(MARK)
  if (own === undefined) return { rest, volumes: undefined }
  const volumes = [...own.matchAll(/,volume=([\w.-]+):([^,:]+):([^,]+)/g)]
    .slice(0, MAX_VOLUMES)
    .map(([, each = '', path = '', size = '']) => checked({ name: each, path: unescape(path), size }))
  return { rest, volumes }
}

const normalized = (path: string): string => posix.resolve('/', path)

function checked(volume: Volume): Volume {
  const { name, path, size } = volume
  if (RESERVED_PATH.test(path) || /[\p{Cc}\p{Cs}]/u.test(path))
    throw refusal(`cannot be at /, in /dev, /proc or /sys, or at a path with a control character, as ${name} is`)
  if (size === '' || (bytesOf(size) >= bytesOf('32MiB') && bytesOf(size) <= bytesOf('2TiB'))) return volume
  throw refusal(`must each have a size from 32MiB to 2TiB, with its unit, and that of ${name} is ${JSON.stringify(size.slice(0, 20))}`)
}

const refusal = (what: string): Error => machineError('ERR_MACHINE_DEFINITION', `the "volumes" of an image ${what}`)
