import type { VNode } from 'preact'
import type { FleetView } from '../src/fleet/fleet-view.js'

const MAX_SHOWN = 8

/** Lists what an operator must act on, the gravest first. */
export function Problems({ fleet: { problems = [] } }: { readonly fleet: FleetView }): VNode | null {
  if (problems.length === 0) return null
  return (
    <ul class="trouble problems" aria-label="Problems" aria-live="polite">
      {problems.slice(0, MAX_SHOWN).map(({ message }) => (
        <li key={message}>{message}</li>
      ))}
      {problems.length > MAX_SHOWN && <li>dwcp fleet lists {problems.length - MAX_SHOWN} more.</li>}
    </ul>
  )
}
