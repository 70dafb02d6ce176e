import { protocolError } from '@dwcp/base/moves'
import type { CopyCheck, CopyVerdict } from '@dwcp/interface'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { DiskWrite } from '../primary/changes.js'
import { type CheckAnswer, type CheckQuestion, FileWatch, keyOf, piecesOf, placeInWords } from '../primary/disk-check.js'
import { DiskChecksums } from '../primary/disk-checksums.js'
import type { OpenCopy } from './open-copy.js'

interface KeptParts {
  /** The directory that has the copy now. */
  readonly files: () => Promise<MachineFiles>
  /** Undefined while no owner writes to the copy. */
  readonly open: () => OpenCopy | undefined
  /** Runs a task when all writes so far are applied. */
  readonly serially: <Result>(task: () => Promise<Result>) => Promise<Result>
  readonly markDamaged: (fault: string) => Promise<void>
}

/** How many chunks are read back before a guest runs on the copy. More would slow a move down, and delay a failover. */
const READ_BACK_CHUNKS = 32

/** The replica's side of the checks of a machine's copy. Its checksums cover only a part, so the owner has all its bytes compared. */
export class KeptCheck {
  /** The token of the last catch-up. Only the owner knows it, so nobody else can read the copy or have it replaced. */
  token: string | undefined
  /** When the owner has last found this copy equal to its own. */
  verifiedMs: number | undefined
  readonly #parts: KeptParts
  /** The checksums of the guest's writes, and those that this node had when the machine moved away from it. */
  #checksums = new DiskChecksums()
  /** What the guest has written since each chunk was read, for the chunks that it wrote last. The newest is at the end. */
  readonly #unread = new Map<number, DiskWrite>()

  constructor(parts: KeptParts) {
    this.#parts = parts
  }

  /** Call this when a catch-up begins. @param since - The mark from which it has all writes of the guest, if there is one. */
  begin(token: string, since?: string): void {
    this.token = token
    this.verifiedMs = undefined
    if (since === undefined) this.reset()
  }

  /** Call this when the disks change in another way than by `recordWrite`. */
  reset(checksums: DiskChecksums = new DiskChecksums()): void {
    this.#checksums = checksums
    this.#unread.clear()
  }

  /** @param isOfGuest - False during a catch-up, whose bytes the owner has read from its own disks. */
  recordWrite(write: DiskWrite, isOfGuest: boolean): void {
    this.#checksums.recordWrite(write, isOfGuest)
    for (const piece of isOfGuest && write.bytes ? piecesOf(write) : []) {
      const key = keyOf(piece.disk, piece.offsetBytes)
      const previous = this.#unread.get(key) ?? piece
      const offsetBytes = Math.min(previous.offsetBytes, piece.offsetBytes)
      const endBytes = Math.max(previous.offsetBytes + previous.lengthBytes, piece.offsetBytes + piece.lengthBytes)
      this.#unread.delete(key)
      this.#unread.set(key, { disk: piece.disk, offsetBytes, lengthBytes: endBytes - offsetBytes })
      if (this.#unread.size > READ_BACK_CHUNKS) this.#unread.delete(this.#unread.keys().next().value ?? key)
    }
  }

  /** Marks the copy as damaged if it no longer has the guest's last writes. It needs no owner, and never rejects. */
  async readBack(): Promise<void> {
    const { serially, markDamaged, open } = this.#parts
    // No write comes between the read and its judgement. A copy that is not served now is left to the comparisons.
    const faultIn = async (key: number): Promise<string | undefined> => {
      const place = this.#unread.get(key)
      if (place === undefined) return undefined
      this.#unread.delete(key)
      const { bytes, fault } =
        (await open()
          ?.read({ ...place, step: 'bytes' })
          .catch(() => undefined)) ?? {}
      return bytes && !this.#checksums.matches({ place, bytes, writes: [] }) ? `${placeInWords(place)} has changed` : fault
    }
    for (const key of [...this.#unread.keys()].toReversed()) {
      const fault = await serially(() => faultIn(key))
      if (fault !== undefined) return markDamaged(fault).catch(() => undefined)
    }
  }

  async verify({ depth, isOrdered }: CopyCheck): Promise<CopyVerdict> {
    const { files, serially, open } = this.#parts
    const token = this.token
    const { directory, fault, watch, isJournalLost } = await serially(async () => {
      const place = await files()
      const current = open()?.watch ?? new FileWatch(place)
      const found = await current.scan()
      // The disks have all that the journal had, so it is enough to sync them.
      const isLost = found === undefined && (await open()?.isJournalLost()) === true
      if (isLost) await open()?.settle()
      return { directory: place.directory, fault: found?.fault, watch: current, isJournalLost: isLost }
    })
    const { writtenMs } = watch
    if (isJournalLost) return { writtenMs, fault: 'its journal or its record was gone or cut', isRepaired: true }
    const isRead = fault === undefined && depth === 'bytes' && isOrdered && open() === undefined
    const tables = isRead ? watch.checkTables(true) : Promise.resolve(undefined)
    await Promise.allSettled([tables])
    // A catch-up may have renamed the directory meanwhile, as just after a move. Its owner then has the copy checked.
    const isSameCopy = await serially(async () => token === this.token && (await files()).directory === directory)
    return { writtenMs, fault: isSameCopy ? (fault ?? (await tables)) : undefined }
  }

  async answer(token: string, question: Exclude<CheckQuestion, { readonly step: 'exists' }>): Promise<CheckAnswer> {
    const { serially, markDamaged, open } = this.#parts
    if (token !== this.token) throw protocolError('this copy has not caught up with that owner')
    if (question.step === 'end') {
      if (question.fault === undefined) this.verifiedMs = Date.now()
      else await markDamaged(question.fault)
      return {}
    }
    const copy = await serially(async () => {
      // With an empty journal, the disks are all that there is to check.
      if (question.step === 'begin') await open()?.settleIfNeeded()
      return open()
    })
    if (copy === undefined) throw protocolError('no owner writes to this copy')
    // Reads bypass the queue, so that no write waits for them.
    if (question.step === 'digest') {
      const key = keyOf(question.disk, question.offsetBytes)
      this.#unread.delete(key)
      const { bytes: _bytes, ...read } = await copy.read(question)
      return { ...read, ...this.#checksums.of(key) }
    }
    if (question.step !== 'begin') return copy.read(question)
    const fault = (await copy.watch.scan())?.fault ?? (await copy.watch.checkTables(question.isOrdered))
    return fault === undefined ? {} : { fault }
  }
}
