// The checks that a message must pass before the protocol sees it.
import { primaryOf, quorumOf } from './data/configuration.js'
import type { Acceptance, Batch, Certificate, Contradiction, NewView, PbftMessage, Request, Statement, ViewChange } from './data/message.js'
import { CHECKPOINT_BATCHES, WINDOW_BATCHES } from './options.js'
import type { Signatures } from './signatures.js'

/**
 * Whether a member has sent this, and all its signatures, digests and proofs hold.
 *
 * @param isVerified - Whether an equal statement was verified before, so that its signature need not be.
 */
export function isAuthentic(
  signatures: Signatures,
  { content, from }: PbftMessage,
  isVerified: (statement: Statement) => boolean,
): boolean {
  const { configuration } = signatures
  if (!configuration.members.includes(from)) return false
  switch (content.kind) {
    case 'request':
      return isWhole(signatures, content.request) && signatures.isSigned(content.request.statement)
    case 'pre-prepare': {
      const { batch, statement } = content
      // The primary's signature of the batch covers its own requests.
      const isGenuine = (request: Statement): boolean =>
        request.signer === statement.signer || isVerified(request) || signatures.isSigned(request)
      return (
        statement.signer === primaryOf(configuration, statement.view) &&
        isSignedAs(signatures, 'prepare', statement) &&
        isBatch(signatures, batch, statement.digest) &&
        batch.requests.every((request) => isGenuine(request.statement))
      )
    }
    case 'prepare':
      return isSignedAs(signatures, 'prepare', content.statement)
    case 'checkpoint':
      // The first checkpoint shows that the member holds the key which the configuration names, so nobody else may bring it.
      return content.statement.signer === from && content.statement.view === 0 && isSignedAs(signatures, 'checkpoint', content.statement)
    case 'stable':
      return isStable(signatures, content.certificate)
    case 'view-change':
      return isViewChange(signatures, content.change)
    case 'new-view':
      return isNewView(signatures, content.newView)
    case 'batch':
      // Honest members have checked the signatures before they voted for this digest.
      return isBatch(signatures, content.batch, content.digest)
    case 'evidence':
      return isContradiction(content.contradiction) && content.contradiction.every((statement) => signatures.isSigned(statement))
    default:
      return true
  }
}

/** A member may take over the first state of the others, so two first checkpoints are no lie. */
export function isContradiction([one, other]: Contradiction): boolean {
  const isSamePlace = one.signer === other.signer && one.kind === other.kind && one.view === other.view && one.sequence === other.sequence
  return isSamePlace && one.digest !== other.digest && !(one.kind === 'checkpoint' && one.sequence === 0)
}

const isSignedAs = (signatures: Signatures, kind: Statement['kind'], statement: Statement): boolean =>
  statement.kind === kind && signatures.isSigned(statement)

const isWhole = ({ cryptography }: Signatures, { body, statement }: Request): boolean =>
  statement.kind === 'request' && cryptography.hash(body) === statement.digest

const isBatch = (signatures: Signatures, batch: Batch, digest: string): boolean =>
  signatures.ofBatch(batch) === digest && batch.requests.every((request) => isWhole(signatures, request))

const isQuorum = ({ configuration }: Signatures, signers: readonly { readonly signer: string }[]): boolean =>
  signers.length === quorumOf(configuration.members.length) && new Set(signers.map(({ signer }) => signer)).size === signers.length

function isCertified(signatures: Signatures, kind: Statement['kind'], { signatures: all, ...claim }: Certificate): boolean {
  return isQuorum(signatures, all) && all.every((one) => signatures.isSigned({ kind, ...claim, ...one }))
}

function isStable(signatures: Signatures, certificate: Certificate): boolean {
  if (certificate.sequence === 0) return certificate.signatures.length === 0
  return certificate.sequence % CHECKPOINT_BATCHES === 0 && isCertified(signatures, 'checkpoint', certificate)
}

function isViewChange(signatures: Signatures, change: ViewChange): boolean {
  const { accepted, prepared, stable, statement } = change
  const isInPlace = ({ sequence, view }: Acceptance, at: number, all: readonly Acceptance[]): boolean =>
    view < statement.view && sequence > (all[at - 1] ?? stable).sequence && sequence <= stable.sequence + WINDOW_BATCHES
  return (
    statement.sequence === 0 &&
    prepared.every(isInPlace) &&
    accepted.every(isInPlace) &&
    signatures.ofViewChange(change) === statement.digest &&
    isSignedAs(signatures, 'view-change', statement) &&
    isStable(signatures, stable) &&
    prepared.every((certificate) => isCertified(signatures, 'prepare', certificate))
  )
}

function isNewView(signatures: Signatures, { changes, statement }: NewView): boolean {
  return (
    statement.sequence === 0 &&
    statement.signer === primaryOf(signatures.configuration, statement.view) &&
    signatures.ofNewView(changes) === statement.digest &&
    isSignedAs(signatures, 'new-view', statement) &&
    isQuorum(
      signatures,
      changes.map((change) => change.statement),
    ) &&
    changes.every((change) => change.statement.view === statement.view && isViewChange(signatures, change))
  )
}
