/**
 * Refuses a step that would break a rule on which users' data depends. A caller may catch the error and try again, so it is also emitted
 * as a warning of the process, which Node prints and on which the tests fail.
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (holds) return
  const error = new Error(`a step was refused, since it breaks this rule: ${rule}. This is a fault in DWCP; please report it`)
  error.name = 'DwcpInvariantError'
  process.emitWarning(error)
  throw error
}
