import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, open, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncDirectory } from '@dwcp/base'
import type { Digest, HostedWorkload, HostingTarget, PageSink, StateChunk, WorkloadManifest } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'
import { requireSameBases } from '../../disks/disk-images.js'
import { DiskRoom } from '../../disks/disk-room.js'
import { type Lineage, writeLineage } from '../../disks/lineage.js'
import { inspectOldCopy } from '../../disks/old-copy.js'
import { differs } from '../../errors.js'
import { ConsoleHistory, HISTORY_BYTES } from '../../qemu/console-history.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { consoleReceiver } from '../../qemu/guest/console-transfer.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { MachineSite } from '../../qemu/machine-site.js'
import { asSent } from '../../qemu/recorded-settings.js'
import { createTransferDigest } from '../../qemu/stream/transfer-digest.js'
import { asideOf } from '../../replication/primary/linked-disks.js'
import { requireSameDefinition, requireSameMedia } from '../requirements.js'
import { parseMessage } from '../reuse/messages.js'
import { invalid } from '../reuse/protocol.js'
import { seedImagesOf } from '../reuse/seed-image.js'
import { hasCopyOf } from '../target/arrival-disks.js'
import { adoptDisk, findDrives, VARIABLES, withDisksAmong } from './carried-files.js'
import { OffMachine } from './off-machine.js'
import { StagedFiles } from './staged-files.js'

const Files = v.pipe(v.string(), v.parseJson(), v.array(v.tuple([v.string(), v.pipe(v.number(), v.safeInteger(), v.minValue(0))])))

/** Receives a machine that is off into a directory beside its own. An old copy stays as it is until all has arrived and is verified. */
export class OffTarget implements HostingTarget {
  readonly #site: MachineSite
  readonly #lineage: Lineage
  readonly #previousRun: string | undefined
  readonly #files: MachineFiles
  readonly #staging: string
  readonly #space: DiskRoom
  readonly #staged = new StagedFiles()
  readonly replies: AsyncIterable<Uint8Array> = this.#staged.replies
  #definition: MachineDefinition | undefined
  #claim: Disposable | undefined
  #importing: Promise<unknown> | undefined
  /** Whether the machine's directory holds nothing but what has arrived. */
  #isInPlace = false

  /** @param previousRun - The run whose unsettled disks may be replaced. */
  constructor(site: MachineSite, lineage: Lineage, previousRun: string | undefined) {
    this.#site = site
    this.#lineage = lineage
    this.#previousRun = previousRun
    this.#files = site.filesOf(lineage.id)
    this.#staging = `${this.#files.directory}.arriving`
    this.#space = new DiskRoom(lineage.id, this.#staging)
  }

  async prepare(manifest: WorkloadManifest): Promise<void> {
    try {
      await this.#prepare(manifest)
    } catch (error) {
      await this.discard()
      throw error
    }
  }

  import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const result = this.#import(chunks)
    this.#importing = result.catch(() => undefined)
    return result
  }

  async sink(): Promise<PageSink> {
    return this.#staged.sink()
  }

  sync(): Promise<void> {
    return this.#staged.sync()
  }

  async start(): Promise<HostedWorkload> {
    // From here on the disks are the machine's own, whatever fails.
    this.#isInPlace = false
    await this.#files.removeMark()
    await this.discard()
    return new OffMachine(this.#site, this.#lineage.id, this.#site.claim(this.#lineage.id))
  }

  async discard(): Promise<void> {
    using claim = this.#claim
    using _space = this.#space
    this.#claim = undefined
    if (claim === undefined) return
    this.#staged.abort()
    await this.#importing
    await this.#staged.close()
    await rm(this.#staging, { recursive: true, force: true })
    if (this.#isInPlace) await this.#files.remove()
  }

  detach(): Promise<void> {
    this.#isInPlace = false
    return this.discard()
  }

  async #prepare({ requires, workload: id }: WorkloadManifest): Promise<void> {
    const planned = await this.#site.plan(requires['definition'])
    const definition = asSent(planned.definition, requires)
    const launch = { ...planned, definition }
    await requireSameDefinition(definition, requires)
    await this.#site.bridges.require(id, definition)
    const listed = v.safeParse(Files, requires['files'])
    if (!listed.success) throw invalid('its list of files is malformed')
    this.#claim = await this.#site.claimSoon(id)
    await inspectOldCopy(this.#files, id, this.#previousRun)
    const { carried, media } = await findDrives(this.#files, id, launch)
    await requireSameMedia(async () => media, requires, definition.file)
    const names = listed.output.map(([name]) => name)
    const has = (isThere: boolean): string => (isThere ? 'present' : 'absent')
    if (carried.has(VARIABLES) !== names.includes(VARIABLES))
      throw differs(definition.file, 'the variables of UEFI are', has(carried.has(VARIABLES)), has(names.includes(VARIABLES)))
    if (!names.every((name) => carried.has(name))) throw invalid('its files are not those of the definition')
    this.#definition = definition
    await rm(this.#staging, { recursive: true, force: true })
    const advice = this.#files.hasDisks ? 'Its old copy there is kept until it has arrived, unless you delete that first' : undefined
    await this.#space.reserve(Number(requires['room whole']), advice)
    await mkdir(this.#staging, { mode: 0o700 })
    const copies: string[] = []
    // A replica that is behind is newer than an old copy.
    for (const each of [asideOf(this.#files), this.#files]) if (await hasCopyOf(each, this.#lineage)) copies.push(each.directory)
    for (const [name, lengthBytes] of listed.output) {
      const path = carried.get(name) ?? ''
      const index = this.#files.disksOf(definition).indexOf(path)
      const disk =
        index < 0
          ? []
          : seedImagesOf(
              definition,
              index,
              copies.map((folder) => join(folder, name)),
            )
      const file = disk.filter(({ origin }) => origin === 'disksFromOldCopy').map((copy) => ({ ...copy, format: 'raw' }))
      await this.#staged.add({ staged: join(this.#staging, name), path, lengthBytes, seedImages: { disk, file } })
    }
  }

  async #import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const digest = createTransferDigest(await loadHash())
    let theirs: Digest | undefined
    const takeConsole = consoleReceiver(this.#staging)
    for await (const chunk of chunks) {
      digest.add(chunk)
      if (chunk.kind === 'pages') await this.#staged.write(chunk)
      else if (chunk.kind === 'final') theirs = chunk.digest
      else if (chunk.kind === 'opaque') {
        const message = parseMessage(chunk.bytes, 'opening')
        if (message.type === 'console') takeConsole(message.output)
        else if (message.type === 'file' || message.type === 'copy') await this.#staged.answer(message)
        else if (message.type !== 'opening') throw invalid(`a machine that is off has no message "${message.type}"`)
      }
    }
    this.#staged.replies.end()
    await this.#staged.closeSeedImage()
    // The engine refuses another digest, and the old copy is then untouched.
    if (theirs === digest.value()) await this.#putInPlace()
    return digest.value()
  }

  async #putInPlace(): Promise<void> {
    const files = this.#files
    const definition = this.#definition
    const { id } = this.#lineage
    if (definition === undefined || !this.#staged.isComplete) throw invalid('its pages are not those of its files')
    for (const [index, disk] of definition.disks.entries()) {
      const part = this.#staged.all.find(({ path }) => path === files.disk(index, disk))
      if (part !== undefined) await adoptDisk(part.staged, disk.base, id)
    }
    await this.sync()
    // The transfer may have taken hours.
    await inspectOldCopy(files, id, this.#previousRun)
    await files.remove()
    this.#isInPlace = true
    await files.create()
    const run = randomUUID()
    const paths = this.#staged.all.map(({ path }) => path)
    const record = { id, run, definition: withDisksAmong(paths, files, definition) }
    // The marker file comes first, since a record without one says that its disks were lost.
    await files.writeMark({ disks: 'copy', isArriving: true, isCarried: true })
    await files.writeRecord(record)
    await writeLineage(files, this.#lineage)
    for (const { path, staged } of this.#staged.all) await (this.#isOwn(path) ? rename(staged, path) : overwrite(path, staged))
    await requireSameBases(files, definition)
    new ConsoleHistory(files.directory).take(new ConsoleHistory(this.#staging).read(undefined, HISTORY_BYTES), true)
    await syncDirectory(files.directory)
    await files.writeMark({ disks: 'arrived', run, isCarried: true })
  }

  #isOwn(path: string): boolean {
    return dirname(path) === this.#files.directory
  }
}

/** Writes the variables of UEFI into the file that the definition names, as QEMU does. It keeps its owner, its mode and its links. */
async function overwrite(path: string, staged: string): Promise<void> {
  const { size } = await stat(staged)
  const file = await open(path, 'r+')
  try {
    await writeFile(file, createReadStream(staged))
    await file.truncate(size)
    await file.sync()
  } finally {
    await file.close()
  }
}
