// The volumes of an image's machine. Each is a disk that follows the two roots, and keeps its place among them for good. A volume that is
// deleted leaves its disk behind, empty and free, so no other volume ever changes its number on any copy of the machine.
import { posix } from 'node:path'
import { unescape } from 'node:querystring'
import { machineError } from '../errors.js'
import { bytesOf } from './definition.js'

export interface Mount {
  readonly name: string
  /** Where the command finds it. */
  readonly path: string
}

export interface Volume extends Mount {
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

/** Stands for a disk without a volume. Its file keeps the size that it had. */
const FREE: Volume = { name: '', path: '', size: '32MiB' }

export const isFree = ({ name }: Volume): boolean => name === ''

/** Reads what a user gives as `NAME:PATH[:SIZE]` or `NAME:delete`. A size or a path that is not given is empty. @throws `ERR_MACHINE_DEFINITION` */
export function parseVolumes(texts: unknown = []): readonly Volume[] {
  if (!Array.isArray(texts) || texts.length > MAX_VOLUMES) throw refusal(`must be a list of ${MAX_VOLUMES} at most`)
  const volumes = texts.map((text: unknown) => {
    const [, name = '', path = '', size = ''] = (typeof text === 'string' && /^([^:]*):(?:delete|(\/[^:]*)(?::([^:]+))?)$/.exec(text)) || []
    if (NAME.test(name)) return checked({ name, path: path && normalized(path), size: size.replaceAll(/\s/g, '') })
    const form = 'NAME:PATH or NAME:PATH:SIZE, as in data:/data:20GiB, or NAME:delete. A folder of the host cannot be mounted'
    throw refusal(`must each be ${form}, and ${JSON.stringify(String(text).slice(0, 60))} is none`)
  })
  if (new Set(volumes.map(({ name }) => name)).size < volumes.length) throw refusal('have a name twice')
  return volumes
}

/**
 * The volumes after a start. Those that exist stay at their disks, unless they are deleted: one that is named again gets that path, and may
 * grow. If another is there and is not named, that goes below {@link ASIDE}, so that the volumes of any earlier start can be named again.
 *
 * @param declared - The paths of the image's `VOLUME`. Each gets a volume, unless it lies in one.
 * @throws `ERR_MACHINE_DEFINITION`
 */
export function mergeVolumes(former: readonly Volume[], given: readonly Volume[], declared: readonly string[]): readonly Volume[] {
  const deleted = given.filter(({ path }) => path === '')
  const kept = former.filter((volume) => !isFree(volume) && !isAmong(deleted, volume))
  const all = new Map(kept.map((volume) => [volume.name, volume]))
  for (const { name, path, size } of given.filter((volume) => !deleted.includes(volume))) {
    const had = all.get(name)?.size
    const other = kept.find((volume) => volume.path === path && !isAmong(given, volume))
    if (had !== undefined && other !== undefined) all.set(other.name, aside(other))
    all.set(name, { name, path, size: had === undefined ? size || DEFAULT_SIZE : bytesOf(size) > bytesOf(had) ? size : had })
  }
  for (const path of declared.map(normalized).toSorted()) {
    // Those folders are the kernel's, and hold nothing that could be kept.
    if (RESERVED_PATH.test(path) || [...all.values()].some((volume) => holds(volume, path))) continue
    const word = /[A-Za-z0-9][\w.-]{0,31}/.exec(posix.basename(path))?.[0] ?? 'volume'
    let name = word
    // The same start may be repeated, and must not delete this volume then.
    for (let count = 2; all.has(name) || isAmong(deleted, { name }); count++) name = `${word}-${count}`
    all.set(name, checked({ name, path, size: DEFAULT_SIZE }))
    if (all.size > MAX_VOLUMES) break
  }
  const live = [...all.values()]
  const added = live.slice(kept.length)
  // A disk is emptied only once its deletion is stored, so only a later start can give it to a new volume.
  const volumes = former.map((volume) => (isFree(volume) ? added.shift() : all.get(volume.name)) ?? FREE).concat(added)
  if (volumes.length > MAX_VOLUMES)
    throw refusal(`may be ${MAX_VOLUMES} at most, with those that the image declares and those that exist before this start`)
  for (const { name, path } of live) {
    const first = live.find((other) => other.path === path)?.name
    if (first !== name) throw refusal(`name ${path} for ${name}, where ${first} is mounted: use that name, or give ${first} another path`)
  }
  return volumes
}

/**
 * Like {@link mergeVolumes}, for a version that follows one with these `mounts`. A volume that is not among those is mounted only if it is
 * given, or if the image declares a path in it.
 */
export function planVolumes(
  former: readonly Volume[],
  mounts: readonly Mount[] | undefined,
  given: readonly Volume[],
  declared: readonly string[],
): { readonly volumes: readonly Volume[]; readonly mounts?: readonly Mount[] } {
  if (mounts === undefined) return { volumes: mergeVolumes(former, given, declared) }
  const present = former.map((volume) => {
    const own = mounts.find(({ name }) => name === volume.name)
    return own === undefined && mounts.some(({ path }) => path === volume.path) ? aside(volume) : { ...volume, ...own }
  })
  const volumes = mergeVolumes(present, given, declared)
  const live = mountsOf(volumes)
  const own = live.filter((one) => isAmong(mounts, one) || isAmong(given, one) || !isAmong(former, one))
  const needed = declared.map(normalized).filter((path) => !own.some((one) => holds(one, path)))
  return { volumes, mounts: live.filter((one) => own.includes(one) || needed.some((path) => holds(one, path))) }
}

/** The mounts of a version that has all volumes. */
export const mountsOf = (volumes: readonly Volume[]): readonly Mount[] =>
  volumes.filter((volume) => !isFree(volume)).map(({ name, path }) => ({ name, path }))

/** The volumes as a version with these mounts has them, each with the number of its disk. The path of one that it lacks is empty. */
export function placeVolumes(
  volumes: readonly Volume[] = [],
  mounts: readonly Mount[] = mountsOf(volumes),
): readonly (Mount & { readonly disk: number })[] {
  const pathOf = (name: string): string => mounts.find((one) => one.name === name)?.path ?? ''
  return volumes.flatMap((volume, index) => (isFree(volume) ? [] : [{ name: volume.name, path: pathOf(volume.name), disk: ROOTS + index }]))
}

/** What the name of a definition ends with. Undefined stands for a machine of 3.1.0. */
export function volumesText(volumes: readonly Volume[] | undefined): string {
  if (volumes === undefined) return ''
  const pathText = (path: string): string => encodeURIComponent(path).replaceAll('%2F', '/')
  return MARK + volumes.map(({ name, path, size }) => (name ? `,volume=${name}:${pathText(path)}:${size}` : ',free')).join('')
}

/** Takes the name of a definition apart, which may come from another node. What it cannot read is left out. */
export function splitVolumes(name: string): { readonly rest: string; readonly volumes: readonly Volume[] | undefined } {
  const [rest = '', own] = name.split(MARK)
  if (own === undefined) return { rest, volumes: undefined }
  const volumes = [...own.matchAll(/,volume=([\w.-]+):([^,:]+):([^,]+)|,free/g)]
    .slice(0, MAX_VOLUMES)
    .map(([, each, path = '', size = '']) => (each === undefined ? FREE : checked({ name: each, path: unescape(path), size })))
  return { rest, volumes }
}

const normalized = (path: string): string => posix.resolve('/', path)
const isAmong = (all: readonly Mount[], { name }: Pick<Mount, 'name'>): boolean => all.some((one) => one.name === name)
const holds = (mount: Mount, path: string): boolean => `${path}/`.startsWith(`${mount.path}/`)
const aside = (volume: Volume): Volume => ({ ...volume, path: `${ASIDE}/${volume.name}` })

function checked(volume: Volume): Volume {
  const { name, path, size } = volume
  if (RESERVED_PATH.test(path) || /[\p{Cc}\p{Cs}]/u.test(path))
    throw refusal(`cannot be at /, in /dev, /proc or /sys, or at a path with a control character, as ${name} is`)
  if (size === '' || (bytesOf(size) >= bytesOf('32MiB') && bytesOf(size) <= bytesOf('2TiB'))) return volume
  throw refusal(`must each have a size from 32MiB to 2TiB, with its unit, and that of ${name} is ${JSON.stringify(size.slice(0, 20))}`)
}

const refusal = (what: string): Error => machineError('ERR_MACHINE_DEFINITION', `the "volumes" of an image ${what}`)
