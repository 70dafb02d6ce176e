import { ByteWriter } from '@dwcp/base'
import { isDwcpError, type NodeId, type StateMachine, type WorkloadId } from '@dwcp/interface'
import { wireReader } from '../wire/wire-reader.js'
import { LocalRecords } from './local-records.js'
import {
  type Answer,
  DURABLE_VERSION,
  decodeCommand,
  encodeAnswer,
  FIRST_VERSION,
  type OwnershipCommand,
  versionOf,
  WANTS_DURABLE,
} from './ownership-command.js'
import type { OwnershipRecord } from './record.js'
import { applyCommand, recordAfterNodeDeath } from './rules.js'
import { OwnershipState } from './state.js'

/**
 * The state machine that decides which node may run a workload. All members apply the same commands in the order of the log.
 *
 * Each node sends its commands in a session. If the outcome of one is unknown, the node begins a new session. Commands of the old session
 * that arrive later have no effect, so what the node reads after that is final.
 */
export class OwnershipMachine extends LocalRecords implements StateMachine {
  readonly versions: readonly [number, number] = [FIRST_VERSION, DURABLE_VERSION]
  /** Stays at the first version until somebody runs a durable workload, so that members with older software can join until then. */
  wantedVersion: number = FIRST_VERSION
  #state = new OwnershipState()

  apply({
    command,
    index,
    version = FIRST_VERSION,
  }: {
    readonly index: number
    readonly version?: number
    readonly command: Uint8Array
  }): Uint8Array {
    if (command[0] === WANTS_DURABLE) this.wantedVersion = DURABLE_VERSION
    let decoded: OwnershipCommand
    try {
      decoded = decodeCommand(command)
    } catch (error) {
      // Any member may propose anything, and that must not stop the others.
      if (!isDwcpError(error, 'ERR_ACP_MALFORMED')) throw error
      return encodeAnswer({ outcome: 'unreadable', number: 0 })
    }
    // Older members cannot read such a command, and all members must come to the same result.
    if (versionOf(decoded) > version) return encodeAnswer({ outcome: 'unreadable', number: 0 })
    return encodeAnswer(this.#applyCommand(decoded, index))
  }

  query(query: Uint8Array): Uint8Array {
    return encodeAnswer({ outcome: 'done', number: 0, record: this.get(wireReader(query).text16()) })
  }

  async *snapshot(): AsyncGenerator<Uint8Array, void, undefined> {
    yield await Promise.resolve(this.#state.write())
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const whole = new ByteWriter()
    for await (const part of snapshot) whole.raw(part)
    this.#state = OwnershipState.read(whole.finish())
    this.notifyAll()
  }

  /** Makes sure that new grants have higher epochs than any that the lost members may have made. */
  skipAhead(): void {
    this.#state.skipAhead()
    this.notifyAll()
  }

  get(workload: WorkloadId): OwnershipRecord | undefined {
    return this.#state.records.get(workload)
  }

  records(): readonly OwnershipRecord[] {
    return [...this.#state.records.values()]
  }

  isForgotten(workload: WorkloadId, epoch: number): boolean {
    return this.get(workload) === undefined && epoch <= this.#state.forgottenEpoch
  }

  #applyCommand(command: OwnershipCommand, index: number): Answer {
    const { from, object, session, subject, what } = command
    if (what === 'begin') {
      this.#state.beginSession(from, index)
      return { outcome: 'done', number: index }
    }
    if (this.#state.sessionOf(from) !== session) return { outcome: 'old session', number: 0 }
    if (what === 'bury') return this.#endWorkloadsOf(subject, object, from)
    const record = this.get(subject)
    const answer = applyCommand({ ...command, what }, record, this.#state.nextEpoch(subject))
    if (answer.outcome !== 'done' || answer.record === undefined || answer.record === record) return answer
    if (what === 'create' && this.#state.isFull) return { outcome: 'full', number: 0 }
    this.#put(answer.record)
    return answer
  }

  #endWorkloadsOf(node: NodeId, reason: string, reporter: NodeId): Answer {
    let ended = 0
    for (const record of this.records()) {
      const buried = recordAfterNodeDeath(record, node, reason, reporter)
      if (buried === undefined) continue
      this.#put(buried)
      if (buried.ended !== undefined) ended += 1
    }
    this.#state.endSession(node)
    return { outcome: 'done', number: ended }
  }

  #put(record: OwnershipRecord): void {
    this.#state.put(record)
    this.notify(record.workload)
  }
}

/** A query for a workload's record, answered by an {@link Answer}. */
export const encodeQuery = (workload: WorkloadId): Uint8Array => new ByteWriter().text16(workload).finish()
