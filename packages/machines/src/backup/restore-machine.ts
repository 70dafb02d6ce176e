import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { disposable, messageOf, replaceFile, withoutUndefined, writeAll } from '@dwcp/base'
import { durableSettings } from '@dwcp/base/durable'
import { type ArchiveChain, type ArchiveRestoreOptions, DwcpError, uidOfDisks, type WorkloadId } from '@dwcp/interface/internal'
import { fileSink } from '@dwcp/native-rdma/internal/pipe'
import * as v from 'valibot'
import { digestOfBase } from '../disks/disk-images.js'
import { DiskRoom } from '../disks/disk-room.js'
import { type Lineage, nextGeneration, readLineage, writeLineage } from '../disks/lineage.js'
import { machineError, namingFullDisk } from '../errors.js'
import { macOf } from '../network/bridge-card.js'
import { type MachineDefinition } from '../qemu/definition.js'
import { asFlat } from '../qemu/durable-definition.js'
import { digestOfFile } from '../qemu/file-content.js'
import { runTool } from '../qemu/host.js'
import { imageNameWith } from '../qemu/image-definition.js'
import { inlineName, isInlineName, readInlineName } from '../qemu/inline-definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { hasNoFile, type MachineSite } from '../qemu/machine-site.js'
import { withMac, withSizes } from '../qemu/recorded-settings.js'
import { copyPieces, pipeRefusal } from './archive-file.js'
import { type ArchivedDisk, type ArchivedFile, type ArchiveHead, ArchiveReader } from './archive-format.js'
import { requireBootAfterRestore } from './boot-check.js'
import { describeClone, isOnLan, nameOfClone, renewIdentity } from './clone-identity.js'
import { settleSwap, stageOf, swapDisks } from './disk-swap.js'
import { within } from './named-files.js'
import { writeDisks } from './write-disks.js'

/** What a machine keeps when its disks go back to a snapshot. */
interface Present {
  readonly lineage: Lineage
  readonly durable: MachineDefinition['durable']
}

/** The stages that this process is writing. */
const staging = new Map<string, Promise<void>>()
const Format = v.pipe(v.string(), v.parseJson(), v.object({ format: v.string() }))

/**
 * Makes a machine that is off from its archives. Of the files that its definition names, it writes those that the folder of definitions
 * lacks. It overwrites none, and writes nothing outside that folder.
 *
 * @returns what its user has to know
 */
export async function restoreMachine(
  { folder, site }: { readonly site: MachineSite; readonly folder: string },
  id: WorkloadId,
  archives: ArchiveChain,
  options: ArchiveRestoreOptions,
): Promise<string[]> {
  const { inPlace, replaces } = options
  const own = site.filesOf(id)
  const files = inPlace ? stageOf(own) : own
  const turnOff = inPlace?.takeOver ?? inPlace?.turnOff
  using _stage = inPlace && claimStage(files, id)
  using _claim = turnOff ? undefined : await site.claimSoon(id)
  if (inPlace) await settleSwap(own)
  if (files.hasDisks && !(await files.readMark())?.isArriving)
    throw machineError('ERR_MACHINE_DISKS', `this node has disks of ${id}: delete them first (dwcp delete-disks ${id})`)
  const [whole, ...changes] = archives
  if (whole === undefined) throw new RangeError('a restore needs an archive')
  await using archive = await ArchiveReader.open(whole)
  if (archive.head.since !== undefined) throw mismatch()
  const aside = await placeFiles(archive, folder, options.signal)
  const notes = [...aside].map(
    ([path, copy]) => `${path} ${existsSync(path) ? 'differs and stays as it is' : 'is missing'}, so that of the backup is in ${copy}`,
  )
  const isRenamedOnLan = options.isRenamed === true && isOnLan(await site.read(archive.head.machine))
  const clone = options.clone ?? (isRenamedOnLan ? { others: [] } : undefined)
  const generation = nextGeneration(undefined, replaces, inPlace?.uid)
  const define = (): Promise<MachineDefinition> => definitionFor(archive.head, site, own, { ...options, clone }, uidOfDisks(generation))
  // A trial needs no definition that suits this host.
  let definition = options.isTrial ? undefined : await define()
  if (clone && definition) notes.push(...describeClone(id, definition))
  const requireBoot = async (): Promise<void> => {
    if (turnOff && definition)
      await requireBootAfterRestore(site, id, { definition, disks: archive.head.disks, requireRoom: inPlace?.requireRoom })
  }
  await requireBoot()
  const partOf = ({ name }: ArchivedDisk): string => join(files.directory, `${name}.part`)
  using room = new DiskRoom(id, files.directory)
  let taken: Disposable | undefined
  using _taken = disposable(() => taken?.[Symbol.dispose]())
  try {
    await files.create()
    // What a crash leaves must not boot.
    await files.writeMark({ disks: 'copy', isArriving: true })
    for (const path of files.presentDisks()) await rm(path)
    // A stream whose length is not known reserves as it goes.
    if (archive.head.contentBytes !== undefined) await room.reserve(archive.head.contentBytes)
    else if (whole.filePath !== undefined)
      await room.reserve(archive.head.files.reduce((rest, { sizeBytes }) => rest - sizeBytes, (await stat(whole.filePath)).size))
    for (const disk of archive.head.disks) {
      // A trial reads back only what it writes. A base may build on a file at a path that only its own host has.
      const base =
        definition &&
        (await baseFor(disk, files, definition).catch((error: unknown) => {
          throw machineError('ERR_MACHINE_DISKS', [`${id} cannot be restored: ${messageOf(error)}`, ...notes].join('; '), error)
        }))
      const backing = base
        ? ['-b', base, '-F', v.parse(Format, await runTool('qemu-img', ['info', '-U', '--output=json', base])).format]
        : []
      await runTool('qemu-img', ['create', '-q', '-f', 'qcow2', ...backing, partOf(disk), `${disk.sizeBytes}`])
    }
    let head = await writeDisks(archive, partOf, room, options)
    for (const read of changes) {
      await using later = await ArchiveReader.open(read)
      if (later.head.since === undefined || later.head.since !== archive.head.state) throw mismatch()
      head = await writeDisks(later, partOf, room, options)
    }
    for (const disk of head.disks) await rename(partOf(disk), join(files.directory, disk.name))
    const original = clone && withMac(await site.read(head.machine), head.mac)
    const whyOff = original && definition && (await renewIdentity(id, files, { original, clone: definition }, options.signal))
    if (whyOff) notes.push(whyOff)
    let present: Present | undefined
    if (turnOff) {
      await requireBoot()
      await turnOff()
      taken = await site.claimSoon(id)
      if (inPlace?.takeOver) present = await presentOf(own, id)
      // A port may have been taken away while the disks were written.
      definition &&= await define()
    }
    const wanted = inPlace ? inPlace.noteFor(present?.lineage.note ?? head.note) : head.note
    const note = whyOff && options.leaveOff ? options.leaveOff(wanted) : wanted
    const lineage = {
      id,
      ...(present ? nextGeneration(present.lineage, replaces, inPlace?.uid) : generation),
      ...withoutUndefined({ note }),
    }
    if (definition !== undefined) await adopt(files, present ? { ...definition, durable: present.durable } : definition, head, lineage)
  } catch (error) {
    for (const path of files.presentDisks()) await rm(path)
    await files.remove()
    throw options.signal.reason ?? namingFullDisk(error, id, site.directory)
  }
  if (inPlace) notes.push(...(await swapDisks(own)))
  return notes
}

function claimStage({ directory }: MachineFiles, id: WorkloadId): Disposable {
  if (staging.has(directory)) throw machineError('ERR_MACHINE_STATE', `${id} is being restored already: wait for that`)
  const over = Promise.withResolvers<void>()
  staging.set(directory, over.promise)
  return disposable(() => {
    staging.delete(directory)
    over.resolve()
  })
}

/** A node that has closed may still be exchanging disks. The next one in its process must not take that stage for the rest of a crash. */
export async function afterRestoresIn(folder: string): Promise<void> {
  await Promise.all([...staging].flatMap(([directory, over]) => (dirname(directory) === folder ? [over] : [])))
}

async function presentOf(files: MachineFiles, id: WorkloadId): Promise<Present> {
  const [lineage, mark, record] = await Promise.all([readLineage(files), files.readMark(), files.readRecord().catch(() => undefined)])
  if (lineage === undefined || mark !== undefined) throw machineError('ERR_MACHINE_DISKS', `${id} has left this node while it was restored`)
  return { lineage, durable: record?.definition.durable }
}

/** This node's definition, with what the machine had from its start. Its ports, hosts and bridge are rights, so it keeps its present ones. */
async function definitionFor(
  { durable, isFlat, mac, machine }: ArchiveHead,
  site: MachineSite,
  own: MachineFiles,
  { clone, inPlace, original }: ArchiveRestoreOptions,
  uid: string,
): Promise<MachineDefinition> {
  const lineage = inPlace && (await own.readMark()) === undefined ? await readLineage(own) : undefined
  const now = lineage?.next ?? lineage?.machine ?? original?.fields['machine']
  let name = machine
  if (hasNoFile(machine) && hasNoFile(now)) {
    const { allow = [], bridge, ports = [] } = await site.read(now)
    name = isInlineName(machine)
      ? inlineName({ ...readInlineName(machine), allow, bridge, ports })
      : imageNameWith(machine, { allow, ports })
  }
  const planned = await site.plan(clone ? await nameOfClone(site, name, clone, uid) : name)
  const present = lineage && (await own.readRecord().catch(() => undefined))?.definition.mac
  const definition = withMac(planned.definition, present ?? (clone ? macOf(uid) : mac))
  return { ...(isFlat ? asFlat(definition) : definition), ...(durable && { durable: durableSettings(durable) }) }
}

/** @returns for each file that could not take its place, where it is instead */
async function placeFiles(archive: ArchiveReader, folder: string, signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
  const aside = new Map<string, string>()
  const holds = async (path: string, { digest }: ArchivedFile): Promise<boolean> =>
    existsSync(path) && (await digestOfFile(path)) === digest
  for (const file of archive.head.files) {
    const wanted = resolve(folder, file.path)
    if (await holds(wanted, file)) continue
    const isFree = within(folder, wanted) !== undefined && !existsSync(wanted)
    const path = isFree ? wanted : join(folder, 'restored', `${file.digest.replace(/\W/g, '').slice(-8)}-${basename(wanted)}`)
    if (!isFree) aside.set(wanted, path)
    if (await holds(path, file)) continue
    await mkdir(dirname(path), { recursive: true })
    await replaceFile(path, async (handle) => {
      await handle.truncate(file.sizeBytes)
      const sink = fileSink(handle.fd, { offsetBytes: 0, lengthBytes: file.sizeBytes }, pipeRefusal)
      for await (const { bytes, offsetBytes } of archive.piecesOf(file, (_, pieces) => copyPieces(pieces, sink, signal)))
        if (bytes) await writeAll(handle, bytes, offsetBytes)
    })
    if (await holds(path, file)) continue
    await rm(path)
    throw new DwcpError('ERR_MIGRATION_STATE_INVALID', `${file.path} does not have the digest that its archive names`)
  }
  return aside
}

/** The base over which a disk is made. It is that of this node's definition, which may have it at another path. */
export async function baseFor(
  { base, name }: ArchivedDisk,
  files: MachineFiles,
  definition: MachineDefinition,
): Promise<string | undefined> {
  const defined = definition.disks[files.disksOf(definition).findIndex((path) => basename(path) === name)]
  if (defined === undefined) throw new Error(`${definition.file} does not list the disk ${name}`)
  const path = defined.base
  if ((path && (await digestOfBase(path, definition))) === base?.digest) return path
  throw new Error(
    `${name} was made over ${base?.path ?? 'no base'}, and ${definition.file} gives it ${path ? `other bytes in ${path}` : 'none'}`,
  )
}

/** Makes the disks the machine's own. */
async function adopt(files: MachineFiles, read: MachineDefinition, head: ArchiveHead, lineage: Omit<Lineage, 'machine'>): Promise<void> {
  const sizes = files.disksOf(read).map((path) => head.disks.find(({ name }) => name === basename(path))?.sizeBytes ?? 0)
  // A disk that was added to the definition is made at the next boot, so the record must not take it for lost.
  const disks = withSizes(read, sizes).disks.filter((_, index) => sizes[index] !== 0)
  const definition = { ...read, disks, cpu: head.cpu }
  await files.writeRecord({ id: lineage.id, run: randomUUID(), definition })
  await writeLineage(files, { ...lineage, machine: definition.name })
  await files.removeMark()
}

function mismatch(): DwcpError {
  return new DwcpError('ERR_MIGRATION_STATE_INVALID', 'the changes of a machine do not build on the archive before them')
}
