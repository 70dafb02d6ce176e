import { mkdir, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { writeAll } from '@dwcp/base'
import type { WorkloadId, WorkloadImage, WorkloadSpec } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineDefinition } from '../definition.js'
import { machineError, sizeText } from '../errors.js'
import { imageName, isImageName } from '../image-definition.js'
import type { MachineFiles } from '../machine-files.js'
import type { MachineSite } from '../machine-site.js'
import type { QemuProcess } from '../qemu-process.js'
import { badImage, filesOfTar } from './archive.js'
import { decompressed } from './compression.js'
import { writeImageDisk } from './image-disk.js'
import { changeSettings, type ImageSecrets, readSettings, withChange } from './image-settings.js'
import { buildKernel } from './kernel.js'
import { type Image, readImage } from './read-image.js'

/** Gives the stored secrets of a workload that are newer than those which it has. */
export type SecretsOf = (id: WorkloadId, known: ImageSecrets) => Promise<ImageSecrets>

export const MAX_IMAGE_BYTES: number = 4 * 2 ** 30

const Process = v.object({
  command: v.optional(v.array(v.pipe(v.string(), v.excludes('\0')))),
  env: v.optional(v.record(v.string(), v.string())),
})

/** The name of the definition that a spec asks for. It lacks the ports that only the image knows. */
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
  /** The raw file with the first content of the disk, if the machine is new. */
  #content: string | undefined

  constructor(site: MachineSite, spec: WorkloadSpec) {
    this.name = definitionNameOf(spec)
    this.#site = site
    this.#spec = spec
    this.#files = site.filesOf(spec.id)
    this.#scratch = `${this.#files.directory}.image`
  }

  /** Verifies the image, and prepares the disk of a new machine. It changes nothing in the machine's directory. */
  async prepare(): Promise<void> {
    const { id, image: archive, isImage, ports } = this.#spec
    if (!isImageName(this.name)) return
    const former = this.#files.hasDisks ? (await readSettings(this.#files)).settings : undefined
    if (archive === undefined || isImage !== true) {
      if (former !== undefined) return
      throw machineError('ERR_MACHINE_DISKS', `${id} was made from an image, and this node has no disk of it: start it with that image`)
    }
    const given = v.safeParse(Process, this.#spec)
    if (!given.success) throw new TypeError('"command" must be a list of strings without null characters, and "env" an object of strings')
    this.#given = given.output
    const image = await this.#receive(archive)
    const exposed = Object.keys(image.config.ExposedPorts).flatMap((port) => /^(\d+)(?:\/tcp)?$/i.exec(port)?.[1] ?? [])
    this.name = imageName({ ...this.#spec, ports: ports ?? [...new Set(exposed)] })
    if (former === undefined) return this.#writeContent(image)
    if (former.id === image.id) return
    const advice = `Data cannot pass to another image: give the new one another name and copy the data over the network, or delete the old one with all its data: dwcp delete-disks ${id}`
    const ids = `${former.id.slice(0, 12)}, and this is ${image.id.slice(0, 12)}`
    throw machineError('ERR_MACHINE_DISKS', `the disk of ${id} was made from the image ${ids}. ${advice}`)
  }

  /** The definition from which the missing disks are made. */
  withContent(definition: MachineDefinition): MachineDefinition {
    const from = this.#content
    return from === undefined ? definition : { ...definition, disks: definition.disks.map((disk) => ({ ...disk, from })) }
  }

  /** Gives a guest that has not started yet its command, its settings and its secrets. */
  async configure(qemu: QemuProcess, secretsOf: SecretsOf | undefined): Promise<void> {
    if (!isImageName(this.name)) return
    await changeSettings(this.#files, qemu, async (former) => ({
      ...withChange(former, { settings: this.#given?.env, secrets: await secretsOf?.(this.#spec.id, former.secrets) }),
      ...(this.#given && { command: this.#given.command }),
    }))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#given !== undefined) await rm(this.#scratch, { recursive: true, force: true })
  }

  /** A tar file can have its index at its end, so it is read from a copy. */
  async #receive(archive: WorkloadImage): Promise<Image> {
    const tooLarge = (): Error => badImage(`it is larger than the limit of ${sizeText(MAX_IMAGE_BYTES)}`)
    if (archive.lengthBytes > MAX_IMAGE_BYTES) throw tooLarge()
    await mkdir(this.#scratch, { recursive: true, mode: 0o700 })
    const path = join(this.#scratch, 'image.tar')
    await using file = await open(path, 'w')
    let lengthBytes = 0
    for await (const piece of decompressed(archive, 'its file')) {
      lengthBytes += piece.length
      if (lengthBytes > MAX_IMAGE_BYTES) throw tooLarge()
      await writeAll(file, piece)
    }
    return await readImage(await filesOfTar(path))
  }

  async #writeContent(image: Image): Promise<void> {
    const { definition } = await this.#site.plan(this.name)
    const hostname = this.#spec.id.replaceAll(/[^A-Za-z0-9-]/g, '-').slice(0, 63)
    const settings = { id: image.id, hostname, config: image.config, command: this.#given?.command, settings: {}, secrets: {} }
    this.#content = join(this.#scratch, 'disk.raw')
    await writeImageDisk(this.#content, { image, kernel: await buildKernel(), settings, sizeBytes: definition.disks[0]?.size ?? 0 })
  }
}
