import { isDwcpError, type NodeId } from '@dwcp/interface'
import { decodeIntroduction, endorsementOf, type Introduction, RECORD } from '../batch/author.js'
import { type Batch, decodeBatch, idOf, isSigned, MAX_RECORD_BYTES } from '../batch/batch.js'
import { decodeBody } from '../batch/body.js'
import { encodeProof, verifyProof } from '../batch/proof.js'
import { MAX_LEAD_MS } from '../crdt/hybrid-clock.js'
import { decodeValue } from '../crdt/value.js'
import { hasValue } from '../crdt/write.js'
import type { Chain } from './chain.js'
import { batchCostBytes, type RecordSet } from './record-set.js'
import type { Receipt, ReplicaLimits, ReplicaOptions } from './replica-types.js'

/** An honest node merges its chains long before it has this many. */
const MAX_CHAINS_PER_NODE = 128
/** Besides its quota, an honest node has deletion marks, overwritten values and a checkpoint in progress. */
const HELD_PER_QUOTA = 6
const KNOWN: Receipt = { status: 'known' }

const refused = (reason: string): Receipt => ({ status: 'refused', reason })
const deferred = (reason: string): Receipt => ({ status: 'deferred', reason })

/** Checks records before they enter the set. Nothing changes until a record has passed every check. */
export class Intake {
  readonly #set: RecordSet
  readonly #options: ReplicaOptions
  readonly #limits: ReplicaLimits

  constructor(set: RecordSet, options: ReplicaOptions, limits: ReplicaLimits) {
    this.#set = set
    this.#options = options
    this.#limits = limits
  }

  receive(borrowed: Uint8Array, isEndorsed: boolean): Receipt {
    if (borrowed.length > MAX_RECORD_BYTES) return refused(`a record of ${borrowed.length} bytes is past the limit of ${MAX_RECORD_BYTES}`)
    const bytes = new Uint8Array(borrowed)
    try {
      if (bytes[0] === RECORD.introduction) return this.#introduction(decodeIntroduction(bytes), isEndorsed)
      return bytes[0] === RECORD.proof ? this.#proof(bytes, isEndorsed) : this.#batch(decodeBatch(bytes))
    } catch (error) {
      if (isDwcpError(error, 'ERR_ASS_MALFORMED')) return refused(error.message)
      throw error
    }
  }

  /** Takes a record that this node has checked before. Clocks and limits may have changed since, and must not lose it. */
  restore(bytes: Uint8Array): void {
    if (bytes[0] === RECORD.proof) {
      this.#proof(bytes, true)
    } else if (bytes[0] === RECORD.introduction) {
      const introduction = decodeIntroduction(bytes)
      if (!this.#set.chains.has(introduction.author) && !this.#set.proofs.has(introduction.node)) this.#set.introduce(introduction)
    } else {
      const batch = decodeBatch(bytes)
      const chain = this.#set.chains.get(batch.author)
      if (chain === undefined || batch.sequence <= chain.floor || chain.batches.has(batch.sequence) || !chain.supports(batch)) return
      this.#leadMsOf(batch, chain.introduction.node)
      this.#set.add(chain, batch, idOf(batch), decodeBody(batch, chain.introduction.node))
    }
  }

  /** Also reports a batch that is too far ahead. */
  #leadMsOf({ stamp }: Batch, node: NodeId): number {
    const leadMs = this.#set.clock.leadMsOf(stamp)
    if (leadMs > Math.min(MAX_LEAD_MS, this.#limits.maxDriftMs)) this.#options.onAhead?.(node, leadMs)
    return leadMs
  }

  #objection(introduction: Introduction, isEndorsed: boolean): Receipt | undefined {
    if (introduction.fleet !== this.#options.fleet) return refused('the author belongs to another fleet')
    if (this.#set.proofs.has(introduction.node)) return KNOWN
    return this.#options.needsEndorsement && !isEndorsed ? { status: 'unendorsed', item: endorsementOf(introduction) } : undefined
  }

  #introduction(introduction: Introduction, isEndorsed: boolean): Receipt {
    const { author, node } = introduction
    const objection = this.#set.chains.has(author) ? KNOWN : this.#objection(introduction, isEndorsed)
    if (objection !== undefined) return objection
    const isFull = (): boolean => this.#set.chainsOf(node).length >= MAX_CHAINS_PER_NODE
    // Anybody can replay a node's old introductions, and they must not keep out its new one.
    if (isFull()) this.#set.forget(node, (chain) => chain.batches.size === 0)
    if (isFull()) return deferred(`node ${node} has ${MAX_CHAINS_PER_NODE} authors already`)
    this.#set.introduce(introduction)
    return { status: 'introduced', author }
  }

  #proof(bytes: Uint8Array, isEndorsed: boolean): Receipt {
    const introduction = verifyProof(bytes)
    return this.#objection(introduction, isEndorsed) ?? { status: 'convicted', record: this.#set.exclude(introduction.node, bytes) }
  }

  #batch(batch: Batch): Receipt {
    const { author, sequence } = batch
    const chain = this.#set.chains.get(author)
    if (chain === undefined) return { status: 'unknown-author', author }
    if (sequence <= chain.floor) return KNOWN
    const id = idOf(batch)
    if (chain.batches.get(sequence)?.id === id) return KNOWN
    if (!isSigned(batch, id, chain.publicKey)) return refused('the signature of a batch is wrong')
    const other = chain.contradiction(batch, id)
    if (other !== undefined) return this.#proof(encodeProof(chain.introduction, decodeBatch(other.bytes), batch), true)
    if (chain.supports(batch)) return this.#apply(chain, batch, id)
    const gap = sequence - chain.head - 1
    return gap > this.#limits.maxGapBatches
      ? deferred(`${gap} batches before this one are missing`)
      : { status: 'orphan', author, sequence }
  }

  #apply(chain: Chain, batch: Batch, id: string): Receipt {
    const { node, since } = chain.introduction
    const { maxDriftMs, maxNodeBytes } = this.#limits
    if (batch.stamp < since) return refused('a batch is older than its author')
    const aheadMs = this.#leadMsOf(batch, node)
    if (aheadMs > maxDriftMs) return deferred(`the clock of node ${node} is ${aheadMs} ms ahead, and the limit is ${maxDriftMs}`)
    const body = decodeBody(batch, node)
    if (this.#set.costBytesOf(node) + batchCostBytes(body) > HELD_PER_QUOTA * maxNodeBytes + MAX_RECORD_BYTES) {
      return deferred(`node ${node} has written more than its ${maxNodeBytes} bytes`)
    }
    for (const write of body.writes) if (hasValue(write)) decodeValue(write.bytes, write.start, write.end)
    return { status: 'applied', record: this.#set.add(chain, batch, id, body) }
  }
}
