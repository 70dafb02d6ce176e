import { ByteWriter } from '@dwcp/base'
import type { SeededRandom } from '@dwcp/sim'
import { settingsOf } from '../../src/group/epochs/group-options.ts'
import { configurationIn } from '../../src/group/pbft/pbft-log.ts'
import { keyOf } from '../../src/pbft/data/configuration.ts'
import type { PbftContent, Statement } from '../../src/pbft/data/message.ts'
import { Signatures } from '../../src/pbft/signatures.ts'
import type { RecoveredLog } from '../../src/wal/wal.ts'
import { decodePbftMessage, encodePbftMessage } from '../../src/wire/pbft-codec.ts'
import { wireReader } from '../../src/wire/wire-reader.ts'
import type { Disk } from './disk.ts'
import type { Network } from './network.ts'
import { cryptography, memberKeyOf } from './substitutes.ts'

const WRONG = 'f'.repeat(64)
const { clusterBytes } = settingsOf({} as Parameters<typeof settingsOf>[0])

/** Changes what one member says in epochs of PBFT, and signs it with that member's key. In epochs of Raft the member is honest. */
export class Liar {
  readonly id: string
  readonly #disk: Disk
  readonly #network: Network
  readonly #random: SeededRandom
  readonly #signatures = new Map<string, Signatures>()
  /** What it does to each member. The others hear the truth. */
  readonly #conduct = new Map<string, 'silence' | 'lies' | undefined>()

  constructor(id: string, disk: Disk, network: Network, random: SeededRandom) {
    this.id = id
    this.#disk = disk
    this.#network = network
    this.#random = random
    network.tamper = (from, to, channel, bytes) => {
      if (from !== id || this.#conduct.get(to) === undefined) return bytes
      if (channel.endsWith(' pbft state')) return bytes.map((byte, at) => (at === 40 ? byte ^ 1 : byte))
      return channel === 'acp' ? this.#changeBatch(to, bytes) : bytes
    }
  }

  /** Chooses anew whom to deceive, and invites them to an epoch of Raft that nobody has ordered. */
  plot(members: readonly string[], epoch: number): void {
    for (const member of members) {
      this.#conduct.set(member, this.#random.pick(['silence', 'lies', undefined, undefined] as const))
      const invitation = new ByteWriter().raw(clusterBytes).u8(2).u32(epoch).flag(false).finish()
      if (member !== this.id && this.#random.chance(0.2)) this.#network.send(this.id, member, 'acp.main.members', invitation)
    }
  }

  #changeBatch(to: string, bytes: Uint8Array): Uint8Array {
    const changed = new ByteWriter()
    for (const from = wireReader(bytes); !from.isAtEnd;) {
      const address = from.text16()
      let message = from.take(from.u32())
      if (address.endsWith(' pbft')) {
        const signatures = this.#signaturesOf(address)
        if (this.#conduct.get(to) === 'silence' || !signatures) continue
        message = encodePbftMessage(signatures, lie(this.id, decodePbftMessage(signatures, message), signatures))
      }
      changed.text16(address).u32(message.length).raw(message)
    }
    return changed.finish()
  }

  #signaturesOf(address: string): Signatures | undefined {
    const epoch = Number(/#(\d+)/.exec(address)?.[1])
    const log = this.#signatures.has(address)
      ? undefined
      : [...this.#disk.logs.values()].find(({ id }) => id.group === 'main' && id.epoch === epoch)
    const configuration = log && configurationIn(log as unknown as RecoveredLog)
    if (configuration) this.#signatures.set(address, new Signatures({ cluster: 'dwcp', group: 'main', epoch }, configuration, cryptography))
    return this.#signatures.get(address)
  }
}

/** What the member says in place of this, under its own signature. */
export function lie(id: string, content: PbftContent, signatures: Signatures): PbftContent {
  const key = memberKeyOf(Buffer.from(keyOf(signatures.configuration, id) ?? ''))
  const other = (statement: Statement, digest = WRONG): Statement => signatures.sign(id, key, { ...statement, digest })
  switch (content.kind) {
    case 'pre-prepare': {
      const batch = { ...content.batch, requests: content.batch.requests.slice(1).toReversed() }
      return { ...content, batch, statement: other(content.statement, signatures.ofBatch(batch)) }
    }
    case 'prepare':
    case 'checkpoint':
      return { ...content, statement: other(content.statement) }
    case 'accept':
    case 'commit':
      return { ...content, digest: WRONG }
    case 'decided':
      return { ...content, digests: content.digests.toReversed() }
    case 'status':
      return { ...content, status: { ...content.status, isBegun: true, suspects: true, executed: content.status.executed + 5 } }
    default:
      return content
  }
}
