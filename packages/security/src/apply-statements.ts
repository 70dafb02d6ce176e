import { X509Certificate } from 'node:crypto'
import { isDwcpError } from '@dwcp/interface'
import type { SecurityError } from './errors.js'
import { readStatement, type Statement } from './statements.js'
import { applyStatement, isTrustConflict, type TrustState } from './trust-state.js'

/** The signed statements behind a state: revocations first, then newer authorities, then members. */
export const statementsOf = ({ revoked, vouchers = [], members }: TrustState): readonly string[] => {
  const signed = (entries: readonly { readonly statement?: string }[]): readonly string[] =>
    entries.flatMap(({ statement }) => statement ?? [])
  return [...signed(revoked), ...vouchers, ...signed(members)]
}

/**
 * Applies signed statements, of which each may need another one first. Authorities confirm each other in both directions, and a statement can
 * be verified only when its signer is known. So those whose signer is unknown are tried again after the others.
 *
 * @param known - The statements of `state`. They are skipped, so that receiving them again costs no verification.
 * @returns the next state, and errors of the statements that were skipped because they contradict it.
 * @throws the error of a statement that is forged, or whose signer stays unknown.
 */
export function applyStatements(
  state: TrustState,
  knownAuthorities: readonly X509Certificate[],
  statements: readonly string[],
  nowMs: number,
  known: ReadonlySet<string> = new Set(statementsOf(state)),
): { readonly next: TrustState; readonly skipped: readonly SecurityError[] } {
  const skipped: SecurityError[] = []
  let next = state
  let authorities = knownAuthorities
  let pending = statements.filter((text) => !known.has(text))
  // The loop ends, because a round in which none can be verified throws.
  while (pending.length > 0) {
    const later: string[] = []
    for (const [index, text] of pending.entries()) {
      let statement: Statement
      try {
        statement = readStatement(text, { cluster: state.cluster, authorities, nowMs })
      } catch (error) {
        if (!isDwcpError(error, 'ERR_SECURITY_UNTRUSTED')) throw error
        if (index === pending.length - 1 && later.length === index) throw error
        later.push(text)
        continue
      }
      try {
        next = applyStatement(next, statement, text, nowMs)
      } catch (error) {
        if (!isTrustConflict(error)) throw error
        skipped.push(error)
      }
      if (statement.kind === 'authority') authorities = next.authorities.map((pem) => new X509Certificate(pem))
    }
    pending = later
  }
  return { next, skipped }
}
