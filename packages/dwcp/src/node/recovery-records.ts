import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Group } from '@dwcp/acp'
import { disposable, readFileLimited, replaceFile, SerialQueue } from '@dwcp/base'
import { DwcpError, type Logger, type MessageTransport, type NodeId, type Principal } from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { Broadcast } from '../broadcast.js'
import { membersOf } from '../certificates/group-members.js'
import { clusterOf } from '../durable/stored-cluster.js'
import { messageParser, Name } from '../links/message-parser.js'
import type { NodeOptions } from './node-options.js'

/** What a member remembers of the recoveries of its group. */
export interface RecoveryRecord {
  readonly cluster: string
  /** The epoch that the last recovery has begun, or was about to begin. */
  readonly epoch: number
  /** The members that were left out. */
  readonly lost: readonly NodeId[]
  /** The survivors that are to vote again. Only the member that carries the recovery out has this, until it is finished. */
  readonly voters?: readonly NodeId[]
}

const CHANNEL = 'recovery'
const FILE = 'recovery.json'
const MAX_BYTES = 1 << 20
const Sent = v.object({ cluster: Name, epoch: v.pipe(v.number(), v.safeInteger()), lost: v.array(Name) })
const Stored = v.pipe(v.string(), v.parseJson(), v.object({ ...Sent.entries, voters: v.exactOptional(v.array(Name)) }))
const Notice = v.pipe(v.string(), v.parseJson(), v.omit(Sent, ['lost']))
const parseRecord = messageParser(Sent)

/**
 * Keeps members that were left out of a recovery from going on as a group of their own, which they could if they were a majority. Each
 * survivor tells them as soon as they connect. That is before they can elect a leader, since a restarted member waits an election timeout
 * for the voters that it does not hear. They then leave the group, and refuse each further start. One whose key is revoked gets no
 * session, and is told with the refusal.
 */
export class RecoveryRecords {
  /** Reports each call of a member that was given up and whose key is revoked. */
  readonly returns: Broadcast<NodeId> = new Broadcast()
  readonly #options: NodeOptions
  readonly #logger: Logger
  readonly #leftOut = Promise.withResolvers<string>()
  readonly #writes = new SerialQueue()
  /** The lost members whose return is in the log. One that is refused calls again and again. */
  readonly #logged = new Set<NodeId>()
  #record: RecoveryRecord | undefined
  #group: Group | undefined
  #tellAll = (): void => undefined

  private constructor(options: NodeOptions, logger: Logger, record: RecoveryRecord | undefined) {
    this.#options = options
    this.#logger = logger
    this.#record = record
  }

  /** @throws `ERR_CORE_NO_MEMBER` if this node was left out */
  static async open(options: NodeOptions, logger: Logger): Promise<RecoveryRecords> {
    const path = join(options.dataDirectory, FILE)
    const stored = existsSync(path) ? v.safeParse(Stored, String(await readFileLimited(path, { maxBytes: MAX_BYTES }))) : undefined
    // The survivors tell a member again that it was left out, so a damaged file need not stop the start.
    if (stored?.success === false) logger.warn({ path }, 'the note on the last recovery of the group cannot be read')
    const record = stored?.success && stored.output.cluster === clusterOf(options.group) ? stored.output : undefined
    if (record?.lost.includes(options.id)) throw new DwcpError('ERR_CORE_NO_MEMBER', `node ${options.id} ${whyLeftOut(options)}`)
    return new RecoveryRecords(options, logger, record)
  }

  get last(): RecoveryRecord | undefined {
    return this.#record
  }

  /** Resolves with the reason when this node has heard that it was left out, and has left its group. It must then be closed. */
  get leftOut(): Promise<string> {
    return this.#leftOut.promise
  }

  /** Stores a record, and passes it on if its recovery has taken place. */
  async write(record: RecoveryRecord): Promise<void> {
    await this.#writes.run(() => replaceFile(join(this.#options.dataDirectory, FILE), (file) => file.writeFile(JSON.stringify(record))))
    this.#record = record
    this.#logged.clear()
    this.#tellAll()
  }

  /** The notice that the group goes on without a caller whose key is revoked. It names nobody else. */
  forRevoked(caller: NodeId): string | undefined {
    const group = this.#group
    if (group === undefined) return undefined
    const { epoch, leader } = group.status()
    const members = membersOf(group)
    const record = this.#record
    const isLost = record !== undefined && epoch >= record.epoch && record.lost.includes(caller)
    // Without a leader, this node may not know who the members are today.
    const isOutside = leader !== undefined && members.includes(group.id) && !members.includes(caller)
    if (isLost) {
      this.#logReturn(caller)
      this.returns.send(caller)
    }
    return isLost || isOutside
      ? JSON.stringify({ cluster: clusterOf(this.#options.group), epoch: isLost ? record.epoch : epoch })
      : undefined
  }

  /** Takes the notice of a node that has refused this one's key. */
  receive(from: Principal, text: string): void {
    const group = this.#group
    const { output: notice, success } = v.safeParse(Notice, text)
    if (group === undefined || !success || !isBelieved(group, from)) return
    const cluster = clusterOf(this.#options.group)
    const { epoch } = group.status()
    if (notice.cluster === cluster && notice.epoch < epoch) return
    // Only a recovery or a restore leaves a majority behind. A member that was just removed may bring its copies back with a new key.
    const isLost = notice.cluster !== cluster || notice.epoch > epoch
    this.#leave(group, isLost ? { cluster, epoch: epoch + 1, lost: [group.id] } : undefined).catch((error: unknown) =>
      this.#logger.error({ error }, 'the note on the last recovery of the group could not be stored'),
    )
  }

  /** Tells each node that connects or becomes a member, and listens to the other members. */
  exchange(group: Group, transport: MessageTransport): Disposable {
    this.#group = group
    const closing = new AbortController()
    const linked = new Set<NodeId>()
    const tell = (peer: NodeId): void => {
      const record = this.#record
      if (record === undefined || group.status().epoch < record.epoch) return
      // A name may have been added again, with an empty directory.
      const lost = record.lost.filter((id) => !membersOf(group).includes(id))
      if (lost.includes(peer)) this.#logReturn(peer)
      if (lost.includes(peer) || membersOf(group).includes(peer))
        transport.send(peer, CHANNEL, encode({ cluster: record.cluster, epoch: record.epoch, lost }), { class: 'consensus' })
    }
    this.#tellAll = () => linked.forEach(tell)
    const report = (error: unknown): void => {
      if (!closing.signal.aborted) this.#logger.error({ error }, 'the note on the last recovery of the group could not be stored or sent')
    }
    const receiver = transport.receive(CHANNEL, (from, bytes) => {
      if (bytes.length === 0) tell(from.nodeId)
      else this.#receiveRecord(group, from, parseRecord(bytes)).catch(report)
    })
    /** The linked nodes that were no members when they connected. A new member connects before it is added. */
    const outsiders = new Set<NodeId>()
    const greet = (peer: NodeId): void => {
      tell(peer)
      // An empty message asks for the record, which may have come before this node listened for it.
      if (membersOf(group).includes(peer)) transport.send(peer, CHANNEL, new Uint8Array(), { class: 'consensus' })
      else outsiders.add(peer)
    }
    const followLinks = async (): Promise<void> => {
      for await (const { kind, peer } of transport.peers({ signal: closing.signal })) {
        if (kind === 'down') for (const nodes of [linked, outsiders]) nodes.delete(peer.nodeId)
        if (kind !== 'up') continue
        linked.add(peer.nodeId)
        greet(peer.nodeId)
      }
    }
    const followMembers = async (): Promise<void> => {
      for await (const _ of group.changes())
        for (const id of membersOf(group)) if (!closing.signal.aborted && outsiders.delete(id)) greet(id)
    }
    for (const following of [followLinks(), followMembers()]) following.catch(report)
    return disposable(() => {
      this.#group = undefined
      closing.abort()
      receiver[Symbol.dispose]()
    })
  }

  #logReturn(peer: NodeId): void {
    if (!this.#logged.has(peer)) this.#logger.warn({ peer }, RETURNED)
    this.#logged.add(peer)
  }

  async #receiveRecord(group: Group, from: Principal, record: RecoveryRecord | undefined): Promise<void> {
    const { commitIndex, epoch, term } = group.status()
    if (!isBelieved(group, from) || record?.cluster !== clusterOf(this.#options.group)) return
    if (!record.lost.includes(group.id)) return record.epoch > (this.#record?.epoch ?? 0) ? this.write(record) : undefined
    // With an empty directory, this is a new node of the same name.
    if (epoch >= record.epoch || (term === 0 && commitIndex === 0)) return
    await this.#leave(group, record)
  }

  /** @param record - Is stored, so that the node refuses each further start. */
  async #leave(group: Group, record: RecoveryRecord | undefined): Promise<void> {
    this.#group = undefined
    try {
      await Promise.all([group.close(), record && this.write(record)])
    } finally {
      this.#leftOut.resolve(record ? whyLeftOut(this.#options) : REMOVED)
    }
  }
}

/** Under PBFT the word of one member counts for nothing. */
const isBelieved = (group: Group, { domain, nodeId }: Principal): boolean =>
  group.status().protocol === 'raft' && domain === 'trusted' && membersOf(group).includes(nodeId)

const RETURNED = 'a member that was given up is back, and is told so: whatever it has answered since the recovery is lost'
const REMOVED =
  'was removed from its group, and its key is revoked. Disable its service. To reuse this host, move the directories of the node and of its identity away, and add it as a new host (docs/operating/replace-a-host.md)'

const whyLeftOut = ({ dataDirectory }: NodeOptions): string =>
  `was given up as lost when its group was recovered, and would run workloads twice. Its copies stay in ${dataDirectory}: keep that directory if it may have the last copy of a workload (docs/operating/recover-a-cluster.md). To add this host again, start it with an empty directory and --group -, and with a new identity if its key is revoked`
