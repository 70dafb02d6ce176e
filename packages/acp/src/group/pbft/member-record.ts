import { ByteWriter, SerialQueue } from '@dwcp/base'
import type { MemberKey } from '../../pbft/signatures.js'
import type { Wal, WalLog } from '../../wal/wal.js'
import { wireReader } from '../../wire/wire-reader.js'
import type { Evidence } from '../group.js'
import { memberKeyOf, newPrivateKey } from './cryptography.js'
import { checkEvidence } from './evidence.js'

/** Added to the group's name for the log that keeps this record. Older software ignores a log of that name. */
const RECORD = '#pbft'
const EVIDENCE_MAX = 32
const NO_KEY = new Uint8Array(0)

/**
 * What a member keeps for PBFT across epochs: its key, and evidence. The key lies in the same log as its votes, and is dropped whenever
 * votes may be lost. So a member that has forgotten a vote cannot contradict it.
 */
export class MemberRecord {
  readonly #log: WalLog
  readonly #writes = new SerialQueue()
  #privateKey: Uint8Array = NO_KEY
  evidence: readonly Evidence[] = []

  private constructor(log: WalLog) {
    this.#log = log
  }

  static async open(storage: Wal, cluster: string, group: string): Promise<MemberRecord> {
    const record = new MemberRecord(storage.log({ cluster, group: `${group}${RECORD}`, epoch: 1 }))
    const { ballot, isBallotKnown } = await record.#log.recover()
    if (ballot === undefined) return record
    const from = wireReader(ballot)
    const privateKey = from.take(from.u16())
    record.#privateKey = isBallotKnown ? new Uint8Array(privateKey) : NO_KEY
    record.evidence = from.list(() => checkEvidence(from.text16()))
    return record
  }

  /** Whether this member has ever been asked for its key. Then the members of its group know PBFT. */
  get hasKey(): boolean {
    return this.#privateKey.length > 0
  }

  /** The key is made when it is first needed, and is on disk before anybody hears of it. */
  key(): Promise<MemberKey> {
    return this.#writes.run(async () => {
      if (!this.hasKey) await this.#write(newPrivateKey())
      return memberKeyOf(this.#privateKey)
    })
  }

  dropKey(): Promise<void> {
    return this.#writes.run(() => (this.hasKey ? this.#write(NO_KEY) : undefined))
  }

  /** Keeps the first proof against each key. @returns what it proves, if it is new. */
  keep(proof: string, onError: (error: unknown) => void): Evidence | undefined {
    const found = checkEvidence(proof)
    if (this.evidence.some(({ key }) => key === found.key)) return undefined
    this.evidence = [...this.evidence, found].slice(-EVIDENCE_MAX)
    this.#writes.run(() => this.#write(this.#privateKey)).catch(onError)
    return found
  }

  async #write(privateKey: Uint8Array): Promise<void> {
    const to = new ByteWriter().u16(privateKey.length).raw(privateKey)
    await this.#log.write({ ballot: to.list(this.evidence, ({ proof }) => to.text16(proof)).finish(), isRepaired: true })
    this.#privateKey = privateKey
  }
}
