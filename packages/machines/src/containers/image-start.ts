import { existsSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { WorkloadId, WorkloadSpec } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { hostnameOf } from '../network/addresses.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { runTool } from '../qemu/host.js'
import { imageDefinition, imageName, isImageName, restartOf } from '../qemu/image-definition.js'
import {
  isFree,
  type Mount,
  mountsOf,
  parseVolumes,
  planVolumes,
  ROOTS,
  splitVolumes,
  type Volume,
  volumesText,
} from '../qemu/image-volumes.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { MachineSite } from '../qemu/machine-site.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { sizeOfDisk } from '../qemu/recorded-settings.js'
import { readDisk, writeDisk, zeroDisk } from './disk-access.js'
import { emptyVolume } from './guest-volumes.js'
import { writeImageDisk } from './image-disk.js'
import { changeSettings, type ImageSecrets, type ImageSettings, type ImageVersion, withChange } from './image-settings.js'
import { buildKernel } from './kernel.js'
import { chooseProcessor, requireProcessor } from './processor-choice.js'
import type { Image } from './read-image.js'
import { receiveImage, scratchOf } from './receive-image.js'
import {
  HealthSchema,
  healthOf,
  installVersion,
  type PreparedRoot,
  prepareRoot,
  readVersions,
  requireRoots,
  type Versions,
} from './versions.js'

/** Gives the stored secrets of a workload that are newer than those which it has. */
export type SecretsOf = (id: WorkloadId, known: ImageSecrets) => Promise<ImageSecrets>

const Process = v.object({
  command: v.optional(v.array(v.pipe(v.string(), v.excludes('\0')))),
  env: v.optional(v.record(v.string(), v.string())),
  label: v.optional(v.string()),
  health: HealthSchema,
  replacesEnv: v.optional(v.boolean()),
  replacesImage: v.optional(v.boolean()),
})

/** The name of the definition that a spec asks for. It lacks the volumes, and the ports that only the image knows. */
export const definitionNameOf = (spec: WorkloadSpec): unknown => (spec['isImage'] === true ? imageName(spec) : spec['machine'])

/** What a start adds for the machine of an image. It does nothing for any other. */
export class ImageStart implements AsyncDisposable {
  /** The name of the machine's definition. */
  name: unknown
  readonly #site: MachineSite
  readonly #spec: WorkloadSpec
  readonly #files: MachineFiles
  readonly #scratch: string
  #given: v.InferOutput<typeof Process> | undefined
  /** The raw files with the first content of the disks that are new, by their numbers. */
  readonly #contents = new Map<number, string>()
  #volumes: readonly Volume[] | undefined
  /** Those of the version that this start asks for. */
  #mounts: readonly Mount[] | undefined
  /** Present if the machine exists. */
  #versions: Versions | undefined
  /** Present if the machine exists, and gets another image. */
  #upgrade: PreparedRoot | undefined

  constructor(site: MachineSite, spec: WorkloadSpec) {
    this.name = definitionNameOf(spec)
    this.#site = site
    this.#spec = spec
    this.#files = site.filesOf(spec.id)
    this.#scratch = scratchOf(this.#files)
  }

  /** Verifies the image, and prepares the disk of a new machine. It changes no disk that the machine has used. */
  async prepare(): Promise<void> {
    const { id, image: archive, isImage, ports } = this.#spec
    if (!isImageName(this.name)) return
    const versions = this.#files.hasDisks ? await readVersions(this.#files) : undefined
    const former = versions?.settings
    this.#versions = versions
    if (former !== undefined && former.restart === undefined && restartOf(this.name) !== 'no')
      throw machineError(
        'ERR_MACHINE_DISKS',
        `the disk of ${id} was made by an older version of DWCP, and cannot start its command again: leave out "restart", or make a new machine`,
      )
    if (archive === undefined || isImage !== true) {
      if (former !== undefined) return this.#nameWith(splitVolumes(this.name).rest, former.volumes)
      throw machineError('ERR_MACHINE_DISKS', `${id} was made from an image, and this node has no disk of it: start it with that image`)
    }
    const given = v.safeParse(Process, this.#spec)
    if (!given.success)
      throw new TypeError(
        '"command" must be a list of strings without null characters, "env" an object of strings, "label" a string, and "health" false or the options of a gate',
      )
    this.#given = given.output
    const named = parseVolumes(this.#spec['volumes'])
    if (former !== undefined && named.length > 0) requireRoots(former, id, 'a volume')
    const image = await receiveImage(archive, this.#scratch)
    const exposed = Object.keys(image.config.ExposedPorts).flatMap((port) => /^(\d+)(?:\/tcp)?$/i.exec(port)?.[1] ?? [])
    const cpu = await chooseProcessor(this.#site, this.#spec)
    const had = former === undefined ? [] : former.volumes
    const newest = versions?.state === 'failed' ? versions.good : former
    const isNewest = newest?.id === image.id
    const plan = had && planVolumes(had, (isNewest ? newest : versions?.good)?.mounts, named, Object.keys(image.config.Volumes))
    this.#mounts = plan?.mounts
    await this.#nameWith(imageName({ ...this.#spec, cpu, ports: ports ?? [...new Set(exposed)] }), plan?.volumes)
    if (former?.volumes !== undefined) await this.#fitNewVolumes(former.volumes)
    if (versions === undefined) await this.#writeContent(image)
    else if (!isNewest) await this.#prepareUpgrade(image, versions)
  }

  /** The definition from which the missing disks are made. */
  withContent(definition: MachineDefinition): MachineDefinition {
    const disks = definition.disks.map((disk, index) => {
      const from = this.#contents.get(index)
      return from === undefined ? disk : { ...disk, from }
    })
    return { ...definition, disks }
  }

  /** Gives a guest that has not started yet its volumes, its version, its command, its settings and its secrets. */
  async configure(qemu: QemuProcess, secretsOf: SecretsOf | undefined): Promise<void> {
    if (!isImageName(this.name)) return
    const restart = restartOf(this.name)
    await requireProcessor(qemu.qmp, this.#spec)
    const given = this.#given
    const versions = this.#versions
    const withGiven = (all: ImageSettings): ImageSettings => {
      if (given === undefined) return all
      if (this.#upgrade !== undefined) return keepMounts(all, this.#volumes)
      const changed = withChange(all, { settings: given.env, replace: given.replacesEnv })
      const own = { command: given.command, mounts: this.#mounts, ...(given.label !== undefined && { label: given.label }) }
      // After a failed trial, the version that boots is the former one.
      return versions?.state === 'failed' && changed.former ? { ...changed, former: { ...changed.former, ...own } } : { ...changed, ...own }
    }
    // A crash may have interrupted a deletion, and a new volume may get that disk now.
    await this.#emptyFreeDisks(qemu, versions?.settings.volumes)
    const all = await changeSettings(this.#files, qemu, async (former) => ({
      ...withChange(withGiven(former), { secrets: await secretsOf?.(this.#spec.id, former.secrets) }),
      ...(former.restart !== undefined && { restart }),
      // With another image they change in one step with that, so that no crash leaves the former version without its files.
      volumes: this.#upgrade === undefined ? this.#volumes : former.volumes,
      // The disk of a clone has the name of its original.
      hostname: hostnameOf(this.#spec.id),
    }))
    if (given === undefined || versions === undefined || this.#upgrade === undefined) return
    const { settings } = withChange({ ...all, ...versions.good }, { settings: given.env, replace: given.replacesEnv })
    const health = healthOf(given.health, await this.#site.read(this.name))
    const own = { command: given.command, label: given.label, mounts: this.#mounts, settings }
    await installVersion({ files: this.#files, qemu }, this.#upgrade, { ...own, health, volumes: this.#volumes })
  }

  /** Frees the room of the volumes that this start deletes. Call it when all else of the start is stored. */
  async emptyDeleted(qemu: QemuProcess): Promise<void> {
    if (this.#given !== undefined) await this.#emptyFreeDisks(qemu, this.#volumes)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#given !== undefined || this.#contents.size > 0) await rm(this.#scratch, { recursive: true, force: true })
  }

  /** The disk says which volumes there are, so no name that a start is given can drop one. */
  async #nameWith(options: string, volumes: readonly Volume[] | undefined): Promise<void> {
    this.name = options + volumesText(volumes)
    this.#volumes = volumes
    const missing = (volumes ?? []).map((_, index) => ROOTS + index).filter((disk) => !existsSync(this.#files.disk(disk)))
    if (missing.length === 0) return
    const path = join(this.#scratch, 'volume.raw')
    for (const disk of missing) this.#contents.set(disk, path)
    await mkdir(this.#scratch, { recursive: true, mode: 0o700 })
    await writeFile(path, emptyVolume())
  }

  /** A new volume gets a disk that a deletion or a failed start has left, and that must then have its size. */
  async #fitNewVolumes(former: readonly Volume[]): Promise<void> {
    for (const [disk, { size }] of imageDefinition(this.#scratch, String(this.name)).disks.entries()) {
      const had = former[disk - ROOTS]
      const volume = this.#volumes?.[disk - ROOTS]
      if (volume === undefined || isFree(volume) || this.#contents.has(disk)) continue
      if (!(had === undefined ? await this.#isEmpty(disk) : isFree(had))) continue
      await runTool('qemu-img', ['resize', '-q', '--shrink', '-f', 'qcow2', this.#files.disk(disk), `${size}`])
    }
  }

  /** The mark of an empty disk is written last, when the zeros are synced, so a deletion that was cut short is repeated. */
  async #emptyFreeDisks(qemu: QemuProcess, volumes: readonly Volume[] = []): Promise<void> {
    for (const [place, volume] of volumes.entries()) {
      const disk = { files: this.#files, qemu, index: ROOTS + place }
      if (!isFree(volume) || (await this.#isEmpty(disk.index))) continue
      await zeroDisk(disk, 0, await sizeOfDisk(this.#files.disk(disk.index)))
      for (const bytes of [Buffer.alloc(emptyVolume().length), emptyVolume()]) await writeDisk(disk, 0, bytes)
    }
  }

  async #isEmpty(disk: number): Promise<boolean> {
    const empty = emptyVolume()
    return empty.equals(await readDisk(this.#files, 0, empty.length, disk))
  }

  async #prepareUpgrade(image: Image, versions: Versions): Promise<void> {
    const { id } = this.#spec
    const { good, settings } = versions
    requireRoots(settings, id, 'another image')
    if (settings.volumes?.every(isFree) && !this.#given?.replacesImage) {
      const ids = `${good.id.slice(0, 12)}, and this is ${image.id.slice(0, 12)}`
      const advice = `To keep its data, first start it with its present image and --volume NAME:PATH. To continue without that data, use "dwcp upgrade" while it runs, or delete it: dwcp delete-disks ${id}`
      throw machineError(
        'ERR_MACHINE_DISKS',
        `${id} was made from the image ${ids}. It has no volume that could pass to another image. ${advice}`,
      )
    }
    this.#upgrade = await prepareRoot(image, versions, (await this.#site.planFor(id, this.name)).definition, this.#scratch)
  }

  async #writeContent(image: Image): Promise<void> {
    const { definition } = await this.#site.plan(this.name)
    const settings = {
      id: image.id,
      hostname: hostnameOf(this.#spec.id),
      config: image.config,
      root: 0,
      volumes: this.#volumes,
      command: this.#given?.command,
      restart: 'no',
      settings: {},
      secrets: {},
    }
    const path = join(this.#scratch, 'disk.raw')
    this.#contents.set(0, path)
    await writeImageDisk(path, { image, kernel: await buildKernel(), settings, sizeBytes: definition.disks[0]?.size ?? 0 })
  }
}

/** The versions that a machine has keep their mounts when another image brings others, so that a rollback finds its files where they were. */
function keepMounts(all: ImageSettings, volumes: readonly Volume[] = []): ImageSettings {
  const mounts = mountsOf(all.volumes ?? [])
  if (isDeepStrictEqual(mounts, mountsOf(volumes))) return all
  const kept = <Version extends ImageVersion>(version: Version): Version => ({ ...version, mounts: version.mounts ?? mounts })
  return { ...kept(all), former: all.former && kept(all.former) }
}
