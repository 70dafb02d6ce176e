import { ByteWriter } from '@dwcp/base'
import type { MemberId } from '../raft/quorum.js'
import { writeDigest, writeNextEpoch, writePbftConfiguration, writeReports } from '../wire/pbft-codec.js'
import { keyOf, type PbftConfiguration } from './data/configuration.js'
import { type Batch, type Digest, type NextEpoch, STATEMENT_KINDS, type Statement, type ViewChange } from './data/message.js'

/** Pure functions of cryptography. Keys are SPKI in base64. */
export interface Cryptography {
  hash(bytes: Uint8Array): Digest
  verify(key: string, message: Uint8Array, signature: Uint8Array): boolean
}

/** This member's own key. Its signatures have 64 bytes, and equal messages get equal ones. */
export interface MemberKey {
  readonly publicKey: string
  sign(message: Uint8Array): Uint8Array
}

export interface EpochName {
  readonly cluster: string
  readonly group: string
  readonly epoch: number
}

export type Claim = Omit<Statement, 'signer' | 'signature'>

const nameOf = (purpose: string, { cluster, epoch, group }: EpochName): ByteWriter =>
  new ByteWriter().text16(purpose).text16(cluster).text16(group).u32(epoch)

/** What an operator signs in order to end an epoch. It is worthless in any other one. */
export function orderBytes(epochId: Digest, next: NextEpoch): Uint8Array {
  return writeNextEpoch(writeDigest(new ByteWriter().text16('dwcp pbft order'), epochId), next).finish()
}

/** The digests and signatures of one epoch. */
export class Signatures {
  /** Covers the epoch's name and configuration. It is part of everything that is signed. */
  readonly epochId: Digest
  readonly configuration: PbftConfiguration
  readonly cryptography: Cryptography
  readonly #prefix: Uint8Array

  constructor(name: EpochName, configuration: PbftConfiguration, cryptography: Cryptography) {
    this.configuration = configuration
    this.cryptography = cryptography
    this.epochId = cryptography.hash(writePbftConfiguration(nameOf('dwcp pbft epoch', name), configuration).finish())
    this.#prefix = writeDigest(new ByteWriter().text16('dwcp pbft statement'), this.epochId).finish()
  }

  sign(signer: MemberId, key: MemberKey, claim: Claim): Statement {
    const { digest, kind, sequence, view } = claim
    return { kind, signer, view, sequence, digest, signature: key.sign(this.#bytesOf(signer, claim)) }
  }

  isSigned(statement: Statement): boolean {
    const key = keyOf(this.configuration, statement.signer)
    return key !== undefined && this.cryptography.verify(key, this.#bytesOf(statement.signer, statement), statement.signature)
  }

  isOrdered(next: NextEpoch, signature: Uint8Array): boolean {
    return this.configuration.operators.some((key) => this.cryptography.verify(key, orderBytes(this.epochId, next), signature))
  }

  /** It covers the requests by their digests. */
  ofBatch({ requests, timeMs }: Batch): Digest {
    const to = new ByteWriter().u8(0).u64(timeMs)
    for (const { statement } of requests)
      writeDigest(to.text16(statement.signer).u64(statement.view).u64(statement.sequence), statement.digest)
    return this.cryptography.hash(to.finish())
  }

  ofViewChange(reports: Omit<ViewChange, 'statement'>): Digest {
    return this.cryptography.hash(writeReports(new ByteWriter().u8(1), reports, this.configuration.members).finish())
  }

  ofNewView(changes: readonly ViewChange[]): Digest {
    const to = new ByteWriter().u8(2)
    for (const { statement } of changes) writeDigest(to.text16(statement.signer), statement.digest)
    return this.cryptography.hash(to.finish())
  }

  /** The next link of the chain that covers the first state and all batches. */
  ofChain(chain: Digest, batch: Digest): Digest {
    return this.cryptography.hash(writeDigest(writeDigest(new ByteWriter().u8(3), chain), batch).finish())
  }

  #bytesOf(signer: MemberId, { digest, kind, sequence, view }: Claim): Uint8Array {
    const to = new ByteWriter().raw(this.#prefix).text16(signer).u8(STATEMENT_KINDS.indexOf(kind)).u64(view).u64(sequence)
    return writeDigest(to, digest).finish()
  }
}
