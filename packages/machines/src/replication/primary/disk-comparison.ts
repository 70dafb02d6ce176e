import { randomUUID } from 'node:crypto'
import { disposable, LinkedAbort, unlessAborted } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import { type CopyCheck, type CopyVerdict, DwcpError } from '@dwcp/interface'
import { tapNode, topNode } from '../../disks/open-drives.js'
import { machineError } from '../../errors.js'
import { Hints } from '../../move/reuse/hints.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { exportDisk, openExport } from '../../qemu/own-server.js'
import { diskNode, type QemuProcess } from '../../qemu/qemu-process.js'
import type { NbdClient } from '../../qemu/stream/nbd-client.js'
import type { DiskWrite } from './changes.js'
import {
  CHUNK_BYTES,
  type CheckAnswer,
  type CheckQuestion,
  FileWatch,
  keyOf,
  PIECE_BYTES,
  piecesOf,
  placeInWords,
  type Reading,
  readDisk,
  WINDOW_BYTES,
} from './disk-check.js'
import { DiskChecksums } from './disk-checksums.js'

interface ComparisonParts {
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  readonly definition: MachineDefinition
  /** The replicas that have caught up, each with signals of which one aborts when it may have missed a write. */
  readonly replicas: () => ReadonlyMap<string, readonly AbortSignal[]>
  /** Resolves when the replicas that answers wait for have caught up, or with false when they have had a while for that. */
  readonly caughtUp: (signal: AbortSignal) => Promise<boolean>
  readonly ask: (replica: string, question: CheckQuestion, signal: AbortSignal) => Promise<CheckAnswer>
  /** Resolves when these replicas have all writes that were heard of before the call. */
  readonly flush: (replicas: readonly string[], signal: AbortSignal) => Promise<void>
  /** Ends the link to a replica. */
  readonly refuse: (replica: string, fault: string) => void
  readonly isMoving: () => boolean
}

/** One comparison of all disks. */
interface Pass {
  readonly check: CopyCheck
  readonly signal: AbortSignal
  /** The replicas that still take part. */
  readonly replicas: Set<string>
  readonly faults: Map<string, string>
  /** The replicas that were found to differ. */
  readonly differing: Set<string>
}

type Place = Omit<Reading, 'step'>

/** The name that stands for this node's copy among those of the replicas. No node has this name. */
const OWN = ''
/** Begins the names of the exports that a comparison reads. */
const EXPORT_PREFIX = 'dwcp-compare-'

/**
 * How soon after a write the length of the files is recorded. A truncation is found by that only if it removes more than they have grown
 * since.
 */
const GROWTH_MS = 200

function refuseFor(reason: string | undefined): void {
  if (reason !== undefined) throw machineError('ERR_MACHINE_DISKS', `the disks on its owner are not copied, because ${reason}`)
}

/**
 * Compares the disks of a running machine with those of its replicas, chunk by chunk. The guest is never held. What it writes during the
 * comparison of a chunk is left out, since all copies have just got those bytes anew.
 *
 * Where copies differ, the checksums of what the guest has written, or of what they last agreed on, decide. Otherwise a majority does.
 */
export class DiskComparison {
  /** The checksums when the guest last stopped for a move. If it has left, they say which side of that move is corrupt. */
  checksumsAtHandOver: DiskChecksums | undefined
  readonly #parts: ComparisonParts
  readonly #watch: FileWatch
  #checksums = new DiskChecksums()
  /**
   * The replicas whose copies differ from this node's while nothing decides, each with the first such place. `OWN` stands for a change in
   * all.
   */
  readonly #disputes = new Map<string, string>()
  /**
   * The replicas that were once found equal to all others. Any other may only repeat the damage that these disks had when it was filled.
   */
  readonly #proven = new Set<string>()
  /** The chunk that is being compared, and the writes to it meanwhile. */
  #current: { readonly key: number; readonly writes: DiskWrite[] } | undefined
  /** Why this node's disks no longer give what the guest has written. */
  #damage: string | undefined
  #isScanDue = false

  constructor(parts: ComparisonParts) {
    this.#parts = parts
    this.#watch = new FileWatch(parts.files)
    const nodes = parts.definition.disks.flatMap((_, disk) => [diskNode(disk), tapNode(disk), topNode(disk)])
    parts.qemu.qmp.events.on('BLOCK_IO_ERROR', (event: Readonly<Record<string, unknown>>) => {
      if (event['nospace'] !== true && nodes.some((node) => node === event['node-name']))
        this.#damage ??= `QEMU could not read or write a disk in ${parts.files.directory} (${String(event['reason'])})`
    })
  }

  recordWrite(write: DiskWrite): void {
    const { bytes, disk, offsetBytes } = write
    if (bytes !== undefined) void Hints.of(this.#parts.files, disk).recordBytes(offsetBytes, bytes)
    if (!this.#isScanDue) setTimeout(() => this.#recordGrowth(), GROWTH_MS).unref()
    this.#isScanDue = true
    this.#checksums.recordWrite(write)
    for (const piece of piecesOf(write)) if (this.#current?.key === keyOf(disk, piece.offsetBytes)) this.#current.writes.push(piece)
  }

  /** Records how long the files are, so that a later cut is found. */
  async begin(): Promise<void> {
    await this.#scanFiles()
  }

  /** Call this when writes may have gone unheard. */
  forgetChecksums(): void {
    this.#checksums = new DiskChecksums()
  }

  /** @param tap - Has aborted if writes may have gone unheard. */
  handOver(tap: AbortSignal | undefined): void {
    // A comparison that was under way when the move began may have found something since.
    refuseFor(this.#damage ?? this.#difference)
    this.checksumsAtHandOver = tap?.aborted === false ? this.#checksums : undefined
  }

  /** Call this before these disks overwrite a copy. @param replica - Without one, they are about to move, which may overwrite any copy. */
  async requireTrusted(replica?: { readonly name: string; readonly isCompared: boolean; readonly isWhole: boolean }): Promise<void> {
    if (replica?.isCompared) this.#proven.delete(replica.name)
    await this.#scanFiles()
    const isDisputed = replica === undefined || (replica.isCompared && replica.isWhole && this.#disputes.has(replica.name))
    refuseFor(this.#damage ?? (isDisputed ? this.#difference : undefined))
  }

  async verify(check: CopyCheck): Promise<CopyVerdict> {
    const isReadable = check.depth === 'bytes' && (await this.#scanFiles()) === undefined && this.#damage === undefined
    const compared = isReadable ? await this.#compare(check) : {}
    const fault = (await this.#scanFiles()) ?? this.#damage
    return { ...compared, fault, difference: this.#difference, writtenMs: this.#watch.writtenMs }
  }

  get #difference(): string | undefined {
    const [[replica, place] = []] = this.#disputes
    if (replica === undefined) return undefined
    return replica === OWN
      ? `${place} has changed in all copies`
      : `they differ from those on ${replica} in ${place}, and nothing says which are right`
  }

  #recordGrowth(): void {
    // The next check meets the same error.
    void this.#scanFiles()
      .catch(() => undefined)
      .then(() => (this.#isScanDue = false))
  }

  async #scanFiles(): Promise<string | undefined> {
    const found = await this.#watch.scan()
    if (found?.isCut) this.#damage ??= found.fault
    return found?.fault
  }

  async #compare(check: CopyCheck): Promise<CopyVerdict> {
    const { ask, definition, qemu } = this.#parts
    // Just after a move, the previous owner counts as a replica and is still catching up.
    const areAllIn = !check.isOrdered || (await this.#parts.caughtUp(check.signal))
    const links = [...this.#parts.replicas()]
    const replicas = new Set(links.map(([replica]) => replica))
    using ending = new LinkedAbort(check.signal, qemu.qmp.closed)
    const pass: Pass = { check, signal: ending.signal, replicas, faults: new Map(), differing: new Set() }
    const tables = await this.#watch.checkTables(check.isOrdered)
    this.#damage ??= tables
    for (const replica of [...this.#disputes.keys()].filter((copy) => copy !== OWN)) {
      const answer = await ask(replica, { step: 'exists' }, pass.signal).catch(() => undefined)
      if (answer?.exists === false) this.#disputes.delete(replica)
    }
    await this.#askReplicas(pass, { step: 'begin', isOrdered: check.isOrdered })
    for (const [disk, { size }] of definition.disks.entries()) {
      if (this.#isOver(pass)) break
      const id = `${EXPORT_PREFIX}${randomUUID()}`
      await using _export = await exportDisk(qemu, { id, node: diskNode(disk) })
      using client = await openExport(qemu, id, pass.signal)
      for (let fromBytes = 0; fromBytes < size && !this.#isOver(pass); fromBytes += WINDOW_BYTES) {
        const window = { disk, offsetBytes: fromBytes, lengthBytes: Math.min(WINDOW_BYTES, size - fromBytes) }
        const answers = await this.#readAll(pass, client, { ...window, step: 'chunks' })
        const offsets = new Set([...answers.values()].flatMap(({ chunks = [] }) => chunks))
        await check.pace(PIECE_BYTES)
        for (let offsetBytes = fromBytes; offsetBytes < fromBytes + window.lengthBytes; offsetBytes += CHUNK_BYTES) {
          if (!offsets.has(offsetBytes) || this.#isOver(pass)) continue
          // A replica that has missed a write would seem to be damaged.
          const requireLinks = (): void => {
            for (const [replica, ends] of links) if (replicas.has(replica)) for (const end of ends) end.throwIfAborted()
          }
          const place = { disk, offsetBytes, lengthBytes: Math.min(CHUNK_BYTES, size - offsetBytes) }
          await this.#compareChunk(pass, client, place, requireLinks)
          await check.pace(place.lengthBytes)
        }
      }
    }
    const replicaFaults = Object.fromEntries(pass.faults)
    if (this.#damage !== undefined || replicas.size === 0) return { replicaFaults }
    for (const replica of replicas) if (pass.differing.has(replica) || pass.differing.has(OWN)) replicas.delete(replica)
    for (const copy of [OWN, ...replicas]) if (!pass.differing.has(copy)) this.#disputes.delete(copy)
    await this.#askReplicas(pass, { step: 'end' })
    if (pass.differing.size === 0) for (const replica of replicas) this.#proven.add(replica)
    return { replicaFaults, verifiedMs: areAllIn && pass.differing.size === 0 ? Date.now() : undefined }
  }

  /** @throws `ERR_MACHINE_STATE` once a move has begun, which needs the disks for itself */
  #isOver({ replicas, signal }: Pass): boolean {
    signal.throwIfAborted()
    if (this.#parts.isMoving()) throw new DwcpError('ERR_MACHINE_STATE', 'it is being moved', { retryable: true })
    return replicas.size === 0 || this.#damage !== undefined
  }

  async #compareChunk(pass: Pass, client: NbdClient, place: Place, requireLinks: () => void): Promise<void> {
    const key = keyOf(place.disk, place.offsetBytes)
    const writes: DiskWrite[] = []
    this.#current = { key, writes }
    using _current = disposable(() => void (this.#current?.writes === writes && (this.#current = undefined)))
    await this.#parts.flush([...pass.replicas], pass.signal)
    const answers = await this.#readAll(pass, client, { ...place, step: 'digest' })
    const digests = new Map([...answers].map(([copy, one]) => [copy, one.digest]))
    requireLinks()
    const checksums = this.#checksums
    const { agreed } = checksums
    for (const answer of answers.values()) checksums.inherit(key, answer, writes)
    const { bytes: ownBytes, digest: own } = answers.get(OWN) ?? {}
    if (own === undefined || ownBytes === undefined || digests.size < 2) return
    const isEqual = [...digests.values()].every((digest) => digest === own)
    const passes = (bytes: Uint8Array): boolean => checksums.matches({ place, bytes, writes })
    const hasChanged = (): boolean => (agreed.has(key) ? agreed.get(key) !== own : !passes(ownBytes))
    if (isEqual && !hasChanged()) {
      if (this.#disputes.size > 0 || agreed.has(key)) return
      checksums.recordEqual({ place, bytes: ownBytes, writes })
      if (writes.length === 0) agreed.set(key, own)
      return
    }
    const contents = isEqual ? new Map<string, Buffer>() : await this.#readContents(pass, client, place)
    // QEMU writes to its own disk first. A transaction waits for the writes that are under way, so all of them were heard of then.
    await unlessAborted(pass.signal, this.#parts.qemu.qmp.call('transaction', { actions: [] }))
    requireLinks()
    // A replica that has caught up since the last comparison may have got a change that nobody had found yet.
    if (isEqual && hasChanged()) this.#dispute(pass, OWN, place)
    for (const bytes of contents.values())
      for (const { lengthBytes, offsetBytes } of writes) {
        const fromBytes = offsetBytes - place.offsetBytes
        bytes.fill(0, Math.max(0, fromBytes), Math.min(bytes.length, fromBytes + lengthBytes))
      }
    const sound = [...contents].flatMap(([copy, bytes]) =>
      (agreed.has(key) ? digests.get(copy) === agreed.get(key) : passes(bytes)) ? [copy] : [],
    )
    if (contents.has(OWN)) await this.#judge(pass, place, contents, sound)
  }

  /** @param sound - The copies against which no checksum speaks. */
  async #judge(pass: Pass, place: Place, contents: ReadonlyMap<string, Buffer>, sound: readonly string[]): Promise<void> {
    const copies = [...contents.keys()]
    const equalTo = (one: string): readonly string[] =>
      copies.filter((other) => contents.get(one)?.equals(contents.get(other) ?? Buffer.of()))
    if (equalTo(OWN).length === copies.length) return
    // A copy that was made since the damage, or during a dispute, only repeats this node's side of it.
    const hasVote = (copy: string): boolean => copy === OWN || this.#proven.has(copy) || !equalTo(OWN).includes(copy)
    const isMajority = (copy: string): boolean => this.#disputes.size === 0 && 2 * equalTo(copy).filter(hasVote).length > copies.length
    const right = sound.find((copy) => sound.every((other) => equalTo(copy).includes(other))) ?? copies.find(isMajority)
    for (const copy of copies.filter((one) => !equalTo(right ?? OWN).includes(one))) {
      if (right !== undefined) await this.#condemn(pass, copy, `${placeInWords(place)} has changed`)
      else this.#dispute(pass, copy, place)
    }
  }

  #dispute({ differing }: Pass, copy: string, place: Place): void {
    if (!differing.has(copy)) this.#disputes.set(copy, placeInWords(place))
    differing.add(copy)
  }

  async #readContents(pass: Pass, client: NbdClient, { disk, lengthBytes, offsetBytes }: Place): Promise<ReadonlyMap<string, Buffer>> {
    const contents = new Map([OWN, ...pass.replicas].map((copy) => [copy, Buffer.alloc(lengthBytes)]))
    for (let at = 0; at < lengthBytes; at += PIECE_BYTES) {
      const piece = { disk, offsetBytes: offsetBytes + at, lengthBytes: Math.min(PIECE_BYTES, lengthBytes - at) }
      const answers = await this.#readAll(pass, client, { ...piece, step: 'bytes' })
      for (const [copy, content] of contents) {
        const bytes = answers.get(copy)?.bytes
        if (!answers.has(copy)) contents.delete(copy)
        else if (bytes?.length === piece.lengthBytes) content.set(bytes, at)
        else throw protocolError(`${copy} has answered with other bytes than were asked for`)
      }
      await pass.check.pace(piece.lengthBytes)
    }
    return contents
  }

  /** The answers of all copies that have no fault. */
  async #readAll(pass: Pass, client: NbdClient, reading: Reading): Promise<ReadonlyMap<string, CheckAnswer>> {
    const [own, others] = await Promise.all([readDisk(client, reading, this.#parts.files), this.#askReplicas(pass, reading)])
    this.#damage ??= own.fault
    return own.fault === undefined ? others.set(OWN, own) : others
  }

  async #askReplicas(pass: Pass, question: CheckQuestion): Promise<Map<string, CheckAnswer>> {
    const answers = new Map<string, CheckAnswer>()
    const ask = async (replica: string): Promise<void> => {
      const answer = await this.#parts.ask(replica, question, pass.signal)
      if (answer.fault === undefined) answers.set(replica, answer)
      else await this.#condemn(pass, replica, answer.fault)
    }
    await Promise.all([...pass.replicas].map(ask))
    return answers
  }

  async #condemn(pass: Pass, copy: string, fault: string): Promise<void> {
    if (copy === OWN) return void (this.#damage ??= fault)
    pass.replicas.delete(copy)
    pass.faults.set(copy, fault)
    // The replica must know it first. Otherwise it could take over, or come back with the same copy.
    await this.#parts.ask(copy, { step: 'end', fault }, pass.signal).finally(() => this.#parts.refuse(copy, fault))
    this.#disputes.delete(copy)
  }
}
