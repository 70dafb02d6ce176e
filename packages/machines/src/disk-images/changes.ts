// What a start or an order changes in the definition of a machine without a file.
import * as v from 'valibot'
import { machineError, sizeText } from '../errors.js'
import { bytesOf } from '../qemu/definition.js'
import { type InlineOptions, inlineName, ROOT, readInlineName, splitDisk } from '../qemu/inline-definition.js'

/** A part of cloud-init's data. With `true` it is a secret of the machine. */
type SeedPart = string | true | undefined

/** The field `inline` of a spec. What it leaves out stays as it is. */
export interface Change
  extends Partial<{ readonly [Key in 'allow' | 'cpu' | 'cpus' | 'firmware' | 'memory' | 'ports']: InlineOptions[Key] | undefined }> {
  /** A name takes the machine's `ports` and `allow` away. The empty text takes it off its bridge. */
  readonly bridge?: string | undefined
  /** The size of the first disk. */
  readonly disk?: string | undefined
  /** Each is `NAME:SIZE`, or `NAME:delete`, which removes that disk. One with an image needs only its name. */
  readonly disks?: readonly string[] | undefined
  readonly cloudInit?: { readonly userData?: SeedPart; readonly networkConfig?: SeedPart } | undefined
  /** The SHA-256 of the image. */
  readonly digest?: string | undefined
  /** The images of further disks. Those with a length are the last parts of the start's image, in this order. */
  readonly images?: readonly { readonly disk: string; readonly digest: string; readonly lengthBytes?: number | undefined }[] | undefined
  /** Set if what it leaves out is to have its default, as in a spec. */
  readonly isComplete?: boolean | undefined
}

const DEFAULTS: InlineOptions = {
  memory: '1GiB',
  cpus: 1,
  disks: [{ name: ROOT, size: '8GiB' }],
  ports: [],
  allow: [],
  firmware: 'bios',
  seeds: 0,
}
/** The secrets of a workload have the same limit. */
const MAX_SEED_LENGTH = 65_536
const FROM_DIGITS = 16
const MIB = 1 << 20

/** `inlineName` checks these. */
const later = <Value>(): v.OptionalSchema<v.GenericSchema<unknown, Value>, undefined> => v.optional(v.custom<Value>(() => true))
const SEED = `must have the texts "userData" and "networkConfig", or one of them, with ${MAX_SEED_LENGTH} characters together at most`
const Part = v.optional(v.union([v.string(), v.literal(true)], SEED))
const ChangeSchema = v.object({
  memory: later<string>(),
  cpus: later<number>(),
  cpu: later<string>(),
  ports: later<string[]>(),
  allow: later<string[]>(),
  bridge: later<string>(),
  firmware: later<InlineOptions['firmware']>(),
  disk: v.optional(v.string('must be a size with its unit')),
  disks: v.optional(v.array(v.string('must each be NAME:SIZE'), 'must be a list')),
  // No message may repeat the data.
  cloudInit: v.optional(
    v.pipe(
      v.strictObject({ userData: Part, networkConfig: Part }, SEED),
      v.check(({ networkConfig = '', userData = '' }) => `${userData}${networkConfig}`.length <= MAX_SEED_LENGTH, SEED),
    ),
  ),
  digest: v.optional(v.string()),
  images: v.optional(
    v.array(
      v.object({
        disk: v.pipe(v.string(), v.notValue(ROOT, `are for further disks, since ${ROOT} begins as its disk image`)),
        digest: v.string(),
        lengthBytes: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0))),
      }),
    ),
  ),
  isComplete: v.optional(v.boolean()),
})

/** @throws `ERR_MACHINE_DEFINITION` */
export function parseChange(given: unknown = {}): Change {
  const result = v.safeParse(ChangeSchema, given, { abortEarly: true })
  if (result.success) return result.output
  const [{ message, path }] = result.issues
  throw machineError('ERR_MACHINE_DEFINITION', `the "${path === undefined ? 'options' : String(path[0].key)}" of a machine ${message}`)
}

/**
 * The options after a change. Disks keep their order and never shrink, and new ones come last.
 *
 * @param former - With the changes that wait. Undefined for a new machine.
 * @param present - What it has had at its last start.
 * @throws `ERR_MACHINE_DEFINITION`
 */
export function withChange(former: InlineOptions | undefined, change: Change, present: InlineOptions | undefined = former): InlineOptions {
  const base = change.isComplete ? DEFAULTS : (former ?? DEFAULTS)
  const {
    allow = change.bridge ? [] : base.allow,
    cpu = base.cpu,
    cpus = base.cpus,
    firmware = base.firmware,
    memory = base.memory,
    ports = change.bridge ? [] : base.ports,
  } = change
  const bridge = change.bridge === '' ? undefined : (change.bridge ?? base.bridge)
  const had = former?.disks ?? DEFAULTS.disks
  // A new disk without a size grows to that of its image when that is read.
  const named = disksIn(change, (name) => had.find((one) => one.name === name)?.size ?? '1MiB')
  const sizes = new Map(had.map(({ name, size }) => [name, size]))
  for (const { name } of had) if (change.isComplete && name !== ROOT && !named.some((one) => one.name === name)) sizes.delete(name)
  for (const [index, { name, size }] of named.entries()) {
    if (named.findIndex((one) => one.name === name) < index) throw machineError('ERR_MACHINE_DEFINITION', `the disk ${name} is named twice`)
    const least = present?.disks.find((one) => one.name === name)?.size
    if (size === 'delete' && digestOfDisk(change, name) !== undefined)
      throw machineError('ERR_MACHINE_DEFINITION', `the disk ${name} is to be deleted, and has an image`)
    if (size === 'delete') sizes.delete(name)
    else sizes.set(name, least !== undefined && bytesOf(size) < bytesOf(least) ? least : size)
  }
  const order = new Set([...(present?.disks ?? []).map(({ name }) => name), ...sizes.keys()])
  const fromOf = (name: string): string | undefined => digestOfDisk(change, name) ?? present?.disks.find((one) => one.name === name)?.from
  const disks = [...order].flatMap((name) => (sizes.has(name) ? { name, size: sizes.get(name) ?? '', from: fromOf(name) } : []))
  const from = change.digest?.slice(0, FROM_DIGITS) ?? former?.from
  return readInlineName(inlineName({ memory, cpus, cpu, disks, ports, allow, bridge, firmware, seeds: former?.seeds ?? 0, from }))
}

/** A size that a disk has reached by growing is no change. @param sizes - Those of the disks of `present`, in bytes. */
export function withoutShrinking(wanted: InlineOptions, present: InlineOptions, sizes: readonly number[]): InlineOptions {
  const reached = ({ name, size }: InlineOptions['disks'][number]): InlineOptions['disks'][number] | undefined =>
    present.disks.find((one, index) => one.name === name && bytesOf(size) <= (sizes[index] ?? 0))
  return { ...wanted, disks: wanted.disks.map((disk) => reached(disk) ?? disk) }
}

/**
 * Says what a change asks of the disks in vain. A start script may go on naming a disk that has grown or is gone, so that is not refused.
 * @param sizes - The present size of each disk by its name, in bytes. It is 0 for one that has yet to be made, or was just taken out.
 * @param waiting - The disks that it was to get. A smaller size takes a growth back.
 */
export function unappliedIn(
  id: string,
  change: Change,
  sizes: ReadonlyMap<string, number>,
  waiting: InlineOptions['disks'],
): string | undefined {
  const parts = sizesIn(change).flatMap(({ name, size }) => {
    const sizeBytes = sizes.get(name)
    if (size === 'delete') return sizeBytes === undefined ? `${id} has no disk ${name} to delete` : []
    const isSmaller = sizeBytes !== undefined && Math.ceil(bytesOf(size) / MIB) * MIB < sizeBytes
    const growth = waiting.find((one) => one.name === name && bytesOf(one.size) > (sizeBytes ?? 0))
    const dropped = growth === undefined ? '' : `, and no longer grows to ${growth.size}`
    return isSmaller ? `the disk ${name} of ${id} keeps its ${sizeText(sizeBytes)}, since a disk never shrinks${dropped}` : []
  })
  return parts.length > 0 ? parts.join('; ') : undefined
}

/** The disks that a change names, in its order. `sizeOf` gives the size of one that has only an image. */
function disksIn({ disk, disks = [], images = [] }: Change, sizeOf: (name: string) => string): InlineOptions['disks'] {
  const unsized = (name: string): InlineOptions['disks'][number] => ({ name, size: sizeOf(name) })
  const listed = disks.map((text) => (images.some((image) => image.disk === text) ? unsized(text) : splitDisk(text)))
  const unlisted = images.filter((image) => !listed.some(({ name }) => name === image.disk))
  return [...(disk === undefined ? [] : [{ name: ROOT, size: disk }]), ...listed, ...unlisted.map((image) => unsized(image.disk))]
}

/** The disks to which a change gives a size. */
export const sizesIn = (change: Change): InlineOptions['disks'] => disksIn(change, () => '').filter(({ size }) => size !== '')

/** The first digits of the digest that a change gives the image of a further disk. */
export const digestOfDisk = ({ images }: Change, name: string): string | undefined =>
  images?.find(({ disk }) => disk === name)?.digest.slice(0, FROM_DIGITS)

/**
 * @param canMake - Whether a disk can be made now.
 * @throws `ERR_MACHINE_DISKS` if a machine that has disks is given an image which would be ignored or would cost it its data
 */
export function requireSameImages(id: string, present: InlineOptions, change: Change, canMake: (disk: string) => boolean): void {
  const refusal = (message: string): Error => machineError('ERR_MACHINE_DISKS', message)
  if (change.digest !== undefined && change.digest.slice(0, FROM_DIGITS) !== present.from) {
    const advice = `Leave the image out, choose another name, or delete those disks: dwcp delete-disks ${id}`
    throw refusal(`${id} has disks that were made from another image. ${advice}`)
  }
  for (const { disk } of change.images ?? []) {
    const own = present.disks.find(({ name }) => name === disk)
    if (own?.from === digestOfDisk(change, disk) || canMake(disk)) continue
    throw refusal(
      own === undefined
        ? `${id} is on, or a start that was cut has left a file of its disk ${disk}. To make that disk from an image, stop the machine, or else start it once without the disk`
        : `the disk ${disk} of ${id} was not made from that image. Name the disk without an image, choose another name, or start once with ${disk}:delete`,
    )
  }
}

/** Says what differs between two names, as in `memory 2GiB, no disk logs`. */
export function describeChange(name: string, nextName: string): string {
  const now = readInlineName(name)
  const next = readInlineName(nextName)
  const sizeOf = ({ disks }: InlineOptions, disk: string): string | undefined => disks.find((one) => one.name === disk)?.size
  const keys = (['memory', 'cpus', 'cpu', 'ports', 'allow', 'firmware'] as const).filter((key) => String(now[key]) !== String(next[key]))
  const changes = [
    ...keys.map((key) => `${key} ${[next[key] ?? 'x86-64-v2'].flat().join(' ') || 'none'}`),
    ...(now.bridge === next.bridge ? [] : [`bridge ${next.bridge ?? 'none'}`]),
    ...next.disks.flatMap((disk) => (sizeOf(now, disk.name) === disk.size ? [] : `disk ${disk.name}:${disk.size}`)),
    ...now.disks.flatMap((disk) => (sizeOf(next, disk.name) === undefined ? `no disk ${disk.name}` : [])),
    ...(now.seeds === next.seeds ? [] : ['new data for cloud-init']),
  ]
  return changes.join(', ')
}
