import type { PeerTrust } from '@dwcp/interface'
import type { NodeTrust } from '@dwcp/security'

const METHODS = ['accept', 'statements', 'statementChanges'] as const

export type StatementStore = PeerTrust & Pick<NodeTrust, (typeof METHODS)[number]>

/** A trust store of the user's own need not know statements. */
export const hasStatements = (trust: PeerTrust | undefined): trust is StatementStore =>
  !!trust && METHODS.every((name) => typeof Reflect.get(trust, name) === 'function')
