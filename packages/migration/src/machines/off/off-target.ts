import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, mkdir, open, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncDirectory } from '@dwcp/base'
import {
  type Digest,
  DwcpError,
  type HostedWorkload,
  type HostingTarget,
  type PageSink,
  type StateChunk,
  type WorkloadManifest,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { fileSink } from '@dwcp/native-rdma/pipe'
import * as v from 'valibot'
import { fileRefusal } from '../../engine/pages/file-refusal.js'
import { ConsoleHistory, HISTORY_BYTES } from '../console-history.js'
import type { MachineDefinition } from '../definition.js'
import { requireSameBases } from '../disks/disk-images.js'
import { DiskRoom } from '../disks/disk-room.js'
import { type Lineage, writeLineage } from '../disks/lineage.js'
import { inspectOldCopy } from '../disks/old-copy.js'
import { differs } from '../errors.js'
import { consoleReceiver } from '../guest/console-transfer.js'
import type { MachineFiles } from '../machine-files.js'
import type { MachineSite } from '../machine-site.js'
import { asSent } from '../recorded-settings.js'
import { requireSameDefinition, requireSameMedia } from '../running/requirements.js'
import { PAGE_BYTES, type PagesChunk } from '../stream/stream-format.js'
import { createTransferDigest } from '../stream/transfer-digest.js'
import { adoptDisk, findDrives, VARIABLES, withDisksAmong } from './carried-files.js'
import { OffMachine, pagesOf } from './off-machine.js'

interface Part {
  /** Where the file is written, and where it belongs once all has been verified. */
  readonly staged: string
  readonly path: string
  readonly file: FileHandle
  readonly firstPage: number
  readonly lengthBytes: number
}

const Files = v.pipe(v.string(), v.parseJson(), v.array(v.tuple([v.string(), v.pipe(v.number(), v.safeInteger(), v.minValue(0))])))
/** Runs of zeros of this length stay holes, so that a sparse file stays so. */
const HOLE = Buffer.alloc(16 * PAGE_BYTES)
/** Files are flushed after this much, so that no single flush keeps the source waiting for long. */
const FLUSH_BYTES = 256 << 20

/** Receives a machine that is off into a directory beside its own. An old copy stays as it is until all has arrived and is verified. */
export class OffTarget implements HostingTarget {
  readonly #site: MachineSite
  readonly #lineage: Lineage
  readonly #formerRun: string | undefined
  readonly #files: MachineFiles
  readonly #staging: string
  readonly #room: DiskRoom
  readonly #parts: Part[] = []
  #definition: MachineDefinition | undefined
  #claim: Disposable | undefined
  #importing: Promise<unknown> | undefined
  #nextPage = 0
  #unflushedBytes = 0
  /** Whether the machine's directory holds nothing but what has arrived. */
  #isInPlace = false

  /** @param formerRun - The run whose unsettled disks may be replaced. */
  constructor(site: MachineSite, lineage: Lineage, formerRun: string | undefined) {
    this.#site = site
    this.#lineage = lineage
    this.#formerRun = formerRun
    this.#files = site.filesOf(lineage.id)
    this.#staging = `${this.#files.directory}.arriving`
    this.#room = new DiskRoom(lineage.id, this.#staging)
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

  /** A run stays within one file, and goes on where the last chunk has ended. */
  async sink(): Promise<PageSink> {
    const firstPage = this.#nextPage
    const part = this.#parts.find((each) => firstPage < each.firstPage + pagesOf(each.lengthBytes))
    if (part === undefined) throw invalid('its pages are not those of its files')
    const offsetBytes = (firstPage - part.firstPage) * PAGE_BYTES
    return fileSink(part.file.fd, { firstPage, offsetBytes, lengthBytes: part.lengthBytes - offsetBytes, isBlank: true }, fileRefusal)
  }

  async sync(): Promise<void> {
    this.#unflushedBytes = 0
    await Promise.all(this.#parts.map(({ file }) => file.sync()))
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
    using _room = this.#room
    this.#claim = undefined
    if (claim === undefined) return
    await this.#importing
    await Promise.all(this.#parts.splice(0).map(({ file }) => file.close()))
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
    const listed = v.safeParse(Files, requires['files'])
    if (!listed.success) throw invalid('its list of files is malformed')
    this.#claim = this.#site.claim(id)
    await inspectOldCopy(this.#files, id, this.#formerRun)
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
    await this.#room.reserve(Number(requires['room whole']), advice)
    await mkdir(this.#staging, { mode: 0o700 })
    let firstPage = 0
    for (const [name, lengthBytes] of listed.output) {
      const staged = join(this.#staging, name)
      const file = await open(staged, 'wx')
      this.#parts.push({ staged, path: carried.get(name) ?? '', file, firstPage, lengthBytes })
      await file.truncate(lengthBytes)
      firstPage += pagesOf(lengthBytes)
    }
  }

  async #import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const digest = createTransferDigest(await loadHash())
    let theirs: Digest | undefined
    const takeConsole = consoleReceiver(this.#staging)
    for await (const chunk of chunks) {
      digest.add(chunk)
      takeConsole(chunk)
      if (chunk.kind === 'pages') await this.#write(chunk)
      if (chunk.kind === 'final') theirs = chunk.digest
    }
    // The engine refuses another digest, and the old copy is then untouched.
    if (theirs === digest.value()) await this.#putInPlace()
    return digest.value()
  }

  async #write({ bytes, pages, placed }: PagesChunk): Promise<void> {
    if (pages.some((page, index) => page !== this.#nextPage + index)) throw invalid('its pages are out of order')
    const offsetBytes = this.#nextPage * PAGE_BYTES
    this.#nextPage += pages.length
    for (const { file, firstPage, lengthBytes } of placed === undefined ? this.#parts : []) {
      // The position in the file of the chunk's first byte, which may lie before or after it.
      const shift = offsetBytes - firstPage * PAGE_BYTES
      const end = Math.min(bytes.length, lengthBytes - shift)
      const isHole = (at: number): boolean => HOLE.equals(bytes.subarray(at, at + HOLE.length))
      for (let from = Math.max(0, -shift), to = from; from < end; from = to) {
        const isSkipped = isHole(from)
        do to = Math.min(end, to + HOLE.length)
        while (to < end && isHole(to) === isSkipped)
        while (!isSkipped && from < to) from += (await file.write(bytes, from, to - from, shift + from)).bytesWritten
      }
    }
    this.#unflushedBytes += pages.length * PAGE_BYTES
    if (this.#unflushedBytes >= FLUSH_BYTES) await this.sync()
  }

  async #putInPlace(): Promise<void> {
    const files = this.#files
    const definition = this.#definition
    const { id } = this.#lineage
    if (definition === undefined || this.#nextPage !== this.#parts.reduce((sum, { lengthBytes }) => sum + pagesOf(lengthBytes), 0))
      throw invalid('its pages are not those of its files')
    for (const [index, { base, role }] of definition.disks.entries()) {
      const part = this.#parts.find(({ path }) => path === files.disk(index, role))
      if (part !== undefined) await adoptDisk(part.staged, base, id)
    }
    await this.sync()
    // The transfer may have taken hours.
    await inspectOldCopy(files, id, this.#formerRun)
    await files.remove()
    this.#isInPlace = true
    await files.create()
    const run = randomUUID()
    const paths = this.#parts.map(({ path }) => path)
    const record = { id, run, definition: withDisksAmong(paths, files, definition) }
    // The mark comes first, since a record without one says that its disks were lost.
    await files.writeMark({ disks: 'copy', isArriving: true, isCarried: true })
    await files.writeRecord(record)
    await writeLineage(files, this.#lineage)
    for (const { path, staged } of this.#parts) await (this.#isOwn(path) ? rename(staged, path) : overwrite(path, staged))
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

function invalid(reason: string): DwcpError {
  return new DwcpError('ERR_MIGRATION_STATE_INVALID', `the arriving machine is refused: ${reason}`)
}
