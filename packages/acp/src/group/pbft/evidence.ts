import { ByteWriter, checkString } from '@dwcp/base'
import { keyOf, type PbftConfiguration } from '../../pbft/data/configuration.js'
import type { Contradiction } from '../../pbft/data/message.js'
import { type EpochName, Signatures } from '../../pbft/signatures.js'
import { isContradiction } from '../../pbft/verification.js'
import { readContradiction, readPbftConfiguration, writeContradiction, writePbftConfiguration } from '../../wire/pbft-codec.js'
import { malformed, wireReader } from '../../wire/wire-reader.js'
import type { Evidence } from '../group.js'
import { cryptography } from './cryptography.js'

export function proofOf({ cluster, epoch, group }: EpochName, configuration: PbftConfiguration, contradiction: Contradiction): string {
  const to = writePbftConfiguration(new ByteWriter().text16(cluster).text16(group).u32(epoch), configuration)
  return Buffer.from(writeContradiction(to, contradiction, configuration.members).finish()).toString('base64')
}

/**
 * Checks a proof, and says what it proves. Anybody can make a proof against a key of their own under any name, so compare `key` with the
 * one that the member's group has for it.
 *
 * @throws `ERR_ACP_MALFORMED` if it proves nothing.
 */
export function checkEvidence(proof: string): Evidence {
  checkString('proof', proof)
  const from = wireReader(Buffer.from(proof, 'base64'))
  const name = { cluster: from.text16(), group: from.text16(), epoch: from.u32() }
  const configuration = readPbftConfiguration(from)
  const contradiction = readContradiction(from, configuration.members)
  from.end()
  const signatures = new Signatures(name, configuration, cryptography)
  if (!isContradiction(contradiction)) throw malformed('the two statements of a proof do not contradict each other')
  if (!contradiction.every((statement) => signatures.isSigned(statement))) throw malformed('a signature of a proof is wrong')
  const [{ kind, sequence, signer, view }] = contradiction
  return { member: signer, key: keyOf(configuration, signer) ?? '', ...name, kind, view, sequence, proof }
}
