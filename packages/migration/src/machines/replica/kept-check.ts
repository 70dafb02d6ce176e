import type { CopyCheck, CopyVerdict } from '@dwcp/interface'
import { protocolError } from '../../replication/messages.js'
import type { MachineFiles } from '../machine-files.js'
import type { DiskWrite } from '../primary/changes.js'
import { type CheckAnswer, type CheckQuestion, FileWatch, keyOf, keysOf } from '../primary/disk-check.js'
import type { OpenCopy } from './open-copy.js'

interface KeptParts {
  /** The directory that has the copy now. */
  readonly files: () => Promise<MachineFiles>
  /** Undefined while no owner writes to the copy. */
  readonly open: () => OpenCopy | undefined
  /** Runs a task when all writes so far are applied. */
  readonly inTurn: <Result>(task: () => Promise<Result>) => Promise<Result>
  readonly markDamaged: (fault: string) => Promise<void>
}

/** The keeper's side of the checks of a machine's copy. It has no checksums, so only the owner can have its bytes compared. */
export class KeptCheck {
  /** The token of the last catch-up. Only the owner knows it, so nobody else can read the copy or have it replaced. */
  token: string | undefined
  /** When the owner has last found this copy equal to its own. */
  verifiedMs: number | undefined
  /** The digests on which all copies agreed when the machine moved away from this node, of the chunks that were not written since. */
  agreed: Map<number, string> | undefined
  readonly #parts: KeptParts

  constructor(parts: KeptParts) {
    this.#parts = parts
  }

  /** Call this when a catch-up begins. @param since - The mark from which it has all writes of the guest, if there is one. */
  begin(token: string, since?: string): void {
    this.token = token
    this.verifiedMs = undefined
    if (since === undefined) this.agreed = undefined
  }

  noteWrite(write: DiskWrite): void {
    if (this.agreed !== undefined) for (const key of keysOf(write)) this.agreed.delete(key)
  }

  async verify({ depth, isOrdered }: CopyCheck): Promise<CopyVerdict> {
    const { files, inTurn, open } = this.#parts
    const token = this.token
    const { directory, fault, watch, isJournalLost } = await inTurn(async () => {
      const place = await files()
      const current = open()?.watch ?? new FileWatch(place)
      const found = await current.look()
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
    const isSameCopy = await inTurn(async () => token === this.token && (await files()).directory === directory)
    return { writtenMs, fault: isSameCopy ? (fault ?? (await tables)) : undefined }
  }

  async answer(token: string, question: Exclude<CheckQuestion, { readonly step: 'exists' }>): Promise<CheckAnswer> {
    const { inTurn, markDamaged, open } = this.#parts
    if (token !== this.token) throw protocolError('this copy has not caught up with that owner')
    if (question.step === 'end') {
      if (question.fault === undefined) this.verifiedMs = Date.now()
      else await markDamaged(question.fault)
      return {}
    }
    const copy = await inTurn(async () => {
      // With an empty journal, the disks are all that there is to check.
      if (question.step === 'begin') await open()?.settleIfNeeded()
      return open()
    })
    if (copy === undefined) throw protocolError('no owner writes to this copy')
    // Reads take no turn, so that no write waits for them.
    if (question.step !== 'begin') {
      const read = await copy.read(question)
      const agreed = question.step === 'digest' ? this.agreed?.get(keyOf(question.disk, question.offsetBytes)) : undefined
      return agreed === undefined ? read : { ...read, agreed }
    }
    const fault = (await copy.watch.look())?.fault ?? (await copy.watch.checkTables(question.isOrdered))
    return fault === undefined ? {} : { fault }
  }
}
