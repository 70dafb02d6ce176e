import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { isDwcpError, type WorkloadImage, type WorkloadSpec } from '@dwcp/interface'
import * as v from 'valibot'
import { scratchOf } from '../containers/receive-image.js'
import type { Image } from '../disks/image-files.js'
import { type Lineage, readLineage } from '../disks/lineage.js'
import { holdsMetaData } from '../disks/machine-id.js'
import { machineError, sizeText } from '../errors.js'
import { bytesOf, type MachineDefinition } from '../qemu/definition.js'
import { type InlineOptions, inlineName, isInlineName, ROOT, readInlineName } from '../qemu/inline-definition.js'
import type { MachineFiles, MachineRecord } from '../qemu/machine-files.js'
import type { MachineSite } from '../qemu/machine-site.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { saveDisk } from '../qemu/saved-disks.js'
import { type Change, digestOfDisk, parseChange, requireSameImages, sizesIn, withChange } from './changes.js'
import { imagesOfDisks, receiveDiskImage } from './disk-image.js'
import { requireBoot } from './next-boot.js'
import { hasSeed, holdsSeed, readDefaultSeed, readSeedData, readWaitingSeed, type SeedData, withKeptParts, writeSeed } from './seed.js'

type Disk = InlineOptions['disks'][number]

const FromCopy = v.object({ isFromCopy: v.literal(true) })

/** What a start adds for a machine without a file. */
export class InlineStart implements AsyncDisposable {
  /** The name of the definition. Until `prepare`, it lacks what only the image and the seed tell. */
  name: string
  /** The change that goes on waiting. A failover boots the machine as it ran, since its replica was chosen for that. */
  readonly next: string | undefined
  /** False if this node has neither the disks nor the image, and so cannot tell how large the machine is. */
  readonly isKnown: boolean
  /** The names of the disks that it takes out. */
  readonly removed: readonly string[]
  readonly #site: MachineSite
  readonly #spec: WorkloadSpec
  readonly #files: MachineFiles
  readonly #change: Change
  readonly #present: InlineOptions | undefined
  readonly #options: InlineOptions
  /** The images from which disks are to be made, by the names of those. */
  readonly #images = new Map<string, Image>()
  #seed: SeedData | undefined
  #before: { readonly record: MachineRecord | undefined; readonly disks: readonly string[] } | undefined

  private constructor(site: MachineSite, spec: WorkloadSpec, own: Lineage | undefined) {
    const { boot, id, inline, machine } = spec
    // The disks know best what they are, since the name in a start may be from before a change.
    const present = own?.machine ?? (isInlineName(machine) ? machine : undefined)
    const isFromCopy = v.is(FromCopy, boot)
    const next = isFromCopy ? present : (own?.next ?? present)
    this.#site = site
    this.#spec = spec
    this.#files = site.filesOf(id)
    this.#change = parseChange(inline)
    this.#present = present === undefined ? undefined : readInlineName(present)
    const waiting = next === undefined ? undefined : readInlineName(next)
    this.#options = withChange(waiting, this.#change, this.#present)
    const had = [...(this.#present?.disks ?? []), ...(waiting?.disks ?? [])].map(({ name }) => name)
    this.removed = had.filter((name) => !this.#options.disks.some((disk) => disk.name === name))
    this.name = inlineName(this.#options)
    this.next = isFromCopy ? own?.next : undefined
    this.isKnown = own !== undefined || this.#change.digest !== undefined
  }

  /** Undefined for a machine that a file or a container image defines. It changes nothing. @throws `ERR_MACHINE_DEFINITION` */
  static async of(site: MachineSite, spec: WorkloadSpec): Promise<InlineStart | undefined> {
    const { id, inline, machine } = spec
    const files = site.filesOf(id)
    const own = files.hasDisks ? await readLineage(files) : undefined
    const isInline = isInlineName(own?.machine)
    const isAsked = inline !== undefined || isInlineName(machine) || (isInline && machine === id)
    if (!files.hasDisks || isAsked === isInline) return isAsked ? new InlineStart(site, spec, own) : undefined
    const what = isInline
      ? 'was made from a disk image, and takes no other definition'
      : 'has its definition from a file or a container image'
    const advice = `Start it as that, choose another name, or delete its disks: dwcp delete-disks ${id}`
    throw machineError('ERR_MACHINE_DISKS', `${id} ${what}. ${advice}`)
  }

  get namesCalls(): boolean {
    return this.#change.allow !== undefined
  }

  /** Checks the images, and finds what has changed. It changes no disk. */
  async prepare(): Promise<void> {
    const { id, image } = this.#spec
    const files = this.#files
    const given = imagesOfDisks(image, this.#change)
    const isMissing = (name: string): boolean => !existsSync(files.disk(0, { name }))
    let { seeds } = this.#options
    let cloudInit = await withKeptParts(files, this.#change, seeds !== this.#present?.seeds)
    this.#before = { record: await files.readRecord().catch(() => undefined), disks: files.presentDisks() }
    if (!isMissing(ROOT)) {
      const now = this.#present ?? this.#options
      if (this.#present !== undefined) requireSameImages(id, now, this.#change, isMissing)
      // A disk grows for good before QEMU starts. The memory and the ports are reserved before that.
      await requireBoot(this.#site, id, { now, waiting: now, wanted: { ...this.#options, ports: now.ports } }, Number.POSITIVE_INFINITY)
    } else {
      if (!given.has(ROOT))
        throw machineError('ERR_MACHINE_DISKS', `this node has no disks of ${id}, or lacks the first: start it with --disk-image`)
      if (this.#present !== undefined) requireSameImages(id, this.#present, { images: this.#change.images }, isMissing)
      // A cloud image sets up its network only if cloud-init finds a drive.
      if (seeds === 0) cloudInit ??= {}
    }
    if (image !== undefined) await rm(scratchOf(files), { recursive: true, force: true })
    const disks = []
    for (const disk of this.#options.disks) disks.push(isMissing(disk.name) ? await this.#planDisk(disk, given.get(disk.name)) : disk)
    if (cloudInit !== undefined || (seeds > 0 && !hasSeed(files))) {
      const data = await readSeedData(this.#site, id, cloudInit)
      if (!(await holdsSeed(files, data))) [this.#seed, seeds] = [data, seeds + 1]
    } else if (hasSeed(files) && seeds !== this.#present?.seeds) {
      const waiting = await readWaitingSeed(files)
      if (waiting !== undefined && !(await holdsSeed(files, waiting))) this.#seed = waiting
    }
    // The guest would look for the card of its former network, and cloud-init sets up another only with a new drive.
    const isRewired = (this.#present?.bridge === undefined) !== (this.#options.bridge === undefined)
    if (isRewired && hasSeed(files)) this.#seed ??= await readDefaultSeed(files)
    this.name = inlineName({ ...this.#options, disks, seeds })
  }

  /** Receives the image of a disk that is to be made, and gives the disk room for it. */
  async #planDisk(disk: Disk, image: WorkloadImage | undefined): Promise<Disk> {
    const { id } = this.#spec
    const { name, size } = disk
    if (image === undefined) {
      if (digestOfDisk(this.#change, name) === undefined) return { name, size }
      // A disk that was lost is refused later, or is made blank by an order.
      if (this.#files.hasDisks && this.#present?.disks.some((one) => one.name === name)) return disk
      throw machineError('ERR_MACHINE_DISKS', `the disk ${name} of ${id} is to begin from an image, which this start lacks`)
    }
    const received = await receiveDiskImage(image, scratchOf(this.#files), name).catch((error: unknown) => {
      if (name === ROOT || !isDwcpError(error, 'ERR_MACHINE_IMAGE')) throw error
      throw machineError('ERR_MACHINE_IMAGE', `the disk ${name} of ${id}: ${error.message}`, error)
    })
    this.#images.set(name, received)
    const leastBytes = received['virtual-size']
    if (bytesOf(size) >= leastBytes) return disk
    if (!sizesIn(this.#change).some((one) => one.name === name)) return { ...disk, size: `${Math.ceil(leastBytes / 1024)}KiB` }
    const which = name === ROOT ? 'the disk' : `the disk ${name}`
    throw machineError('ERR_MACHINE_DEFINITION', `${which} of ${id} is to have ${size}, and its image has ${sizeText(leastBytes)}`)
  }

  /** The definition from which the missing disks are made. */
  withContent(definition: MachineDefinition): MachineDefinition {
    const disks = definition.disks.map((disk) => {
      const image = this.#images.get(disk.name ?? '')
      return image === undefined ? disk : { ...disk, from: image.filename, format: image.format }
    })
    return { ...definition, disks }
  }

  /** Gives a guest that has not started yet its data for cloud-init. */
  async configure(qemu: QemuProcess): Promise<void> {
    const { bridge } = this.#options
    const root = this.#files.disk(0, { name: ROOT })
    // An image that was exported from a machine has the machine id of that, and so would take its DHCP lease.
    const isCopy = this.#images.has(ROOT) && bridge !== undefined && (await holdsMetaData([root], 'dwcp-data'))
    const machine = { id: this.#spec.id, bridge, isCopy }
    if (this.#seed !== undefined) await writeSeed(this.#files, qemu, machine, this.#seed, this.#change.cloudInit === undefined)
  }

  /** Moves the files of the disks that were removed out of the way, where they would block each move. */
  async saveRemovedDisks(definition: MachineDefinition): Promise<void> {
    const kept = this.#files.disksOf(definition)
    for (const path of this.#files.presentDisks())
      if (!kept.includes(path)) await saveDisk(path, this.#spec.id, `a disk was taken out of ${this.#spec.id}`)
  }

  /** Takes back the disks that a failed start has added, since the machine keeps its former definition. */
  async undo(): Promise<void> {
    const { disks = [], record } = this.#before ?? {}
    if (record === undefined) return
    await this.#files.writeRecord(record)
    for (const path of this.#files.presentDisks()) if (!disks.includes(path)) await rm(path)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#before !== undefined && this.#spec.image !== undefined) await rm(scratchOf(this.#files), { recursive: true, force: true })
  }
}
