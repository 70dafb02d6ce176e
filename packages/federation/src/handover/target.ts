import { randomUUID } from 'node:crypto'
import type { Control } from '@dwcp/control'
import type { DurableOptions, HandOverAccess } from '@dwcp/core'
import type { NodeId } from '@dwcp/interface'
import { federationError } from '../errors.js'
import { clusterOf, type Parts } from '../parts.js'
import { type Attempt, decodeRecords, type Message, malformed, readBody, readMessage } from './messages.js'

/** One attempt, from its admission until it is decided or its source falls silent. */
interface Session {
  readonly attempt: Attempt
  readonly admitted: Awaited<ReturnType<Control['handOvers']['admit']>>
  readonly durable: DurableOptions
  copy?: Awaited<ReturnType<HandOverAccess['receive']>>
  records: number
  /** Absent while a message is being handled. */
  silence?: Disposable | undefined
}

/** A source sends its next message at once, unless it waits for its group. */
const SILENCE_MS = 5000

/** Takes the workloads that other clusters hand over to this border node, and answers for attempts that any node here has begun. */
export class Target {
  readonly #parts: Parts
  /** By the sender and its attempt. */
  readonly #sessions = new Map<string, Session>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async receive(from: NodeId, stream: AsyncIterable<Uint8Array>): Promise<void> {
    const [message, body] = await readMessage(stream)
    const key = `${from} ${message.attempt}`
    const attempt = { id: message.attempt, cluster: clusterOf(from), life: randomUUID() }
    const { control } = this.#parts
    try {
      if (message.kind === 'ask') {
        await readBody(body)
        if (await control.handOvers.decide(message.workload, attempt, 'refuse')) return this.#end(key)
        throw federationError('ERR_FEDERATION_NOT_TAKEN', `it has not taken ${message.workload}, and never will by this attempt`)
      }
      if (message.kind !== 'admit') await this.#continue(key, message, body)
      else {
        const admitted = await control.handOvers.admit(attempt, message.papers, await readBody(body))
        this.#end(key)
        this.#sessions.set(key, { attempt, admitted, durable: message.durable, records: 0 })
      }
      const session = this.#sessions.get(key)
      if (session !== undefined) session.silence = this.#parts.clock.after(SILENCE_MS, () => this.#end(key))
    } catch (error) {
      this.#end(key)
      throw error
    }
  }

  close(): void {
    for (const key of this.#sessions.keys()) this.#end(key)
  }

  async #continue(key: string, message: Message, body: AsyncIterable<Uint8Array>): Promise<void> {
    const { control, node } = this.#parts
    const session = this.#sessions.get(key)
    if (session?.silence === undefined) throw federationError('ERR_FEDERATION_PROTOCOL', 'it has given this hand-over up')
    session.silence[Symbol.dispose]()
    session.silence = undefined
    const { admitted, attempt, copy } = session
    if (message.kind === 'checkpoint' && copy === undefined) return this.#restore(session, body)
    if (message.kind !== 'records' || copy === undefined || message.first !== session.records) throw malformed('it comes out of turn')
    const records = decodeRecords(await readBody(body))
    session.records += records.length
    await copy.replay(records)
    await copy.safe()
    if (!message.isLast) return
    if (!(await control.handOvers.decide(admitted.workload, attempt, 'accept')))
      throw federationError('ERR_FEDERATION_NOT_TAKEN', 'it has given this hand-over up')
    this.#end(key)
    await node.handOvers.review(admitted.workload)
  }

  async #restore(session: Session, checkpoint: AsyncIterable<Uint8Array>): Promise<void> {
    const { node } = this.#parts
    const { admitted, attempt } = session
    const { hold, options, workload } = admitted
    const durable = { ...session.durable, ...options.durable }
    session.copy = await node.handOvers.receive(workload, { ...options, durable, checkpoint, hold, life: attempt.life })
    admitted.checkMemory((await node.workload(workload)?.stats())?.memoryBytes ?? 0)
    const { keepers = [], wanted = 1 } = node.workloads().find(({ id }) => id === workload)?.durable ?? {}
    if (keepers.length < wanted)
      throw federationError('ERR_FEDERATION_NOT_TAKEN', `it can keep only ${keepers.length} of the ${wanted} copies of ${workload}`)
  }

  #end(key: string): void {
    const { admitted, silence } = this.#sessions.get(key) ?? {}
    this.#sessions.delete(key)
    silence?.[Symbol.dispose]()
    admitted?.[Symbol.dispose]()
  }
}
