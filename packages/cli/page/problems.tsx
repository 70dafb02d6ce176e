import type { Problem } from '@dwcp/core/internal'
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { formatCount } from '../src/terminal/units.js'
import { hrefOf } from './route.js'

const FIRST_SHOWN = 5
const MAX_SHOWN = 200

/** Lists what an operator must act on, the gravest first. Each problem leads to the page that tells more. */
export function Problems({ problems }: { readonly problems: readonly Problem[] }): VNode | null {
  const [isOpen, setOpen] = useState(false)
  if (problems.length === 0) return null
  // Many problems of one kind must not hide the only one of another.
  const firsts = new Set(new Map(problems.toReversed().map((one) => [one.kind, one])).values())
  const sorted = problems.toSorted((one, other) => Number(firsts.has(other)) - Number(firsts.has(one)))
  return (
    <section class="problems gone" aria-label="Problems">
      <div class="heading">
        <h2>{problems.length === 1 ? '1 problem' : `${formatCount(problems.length)} problems`}</h2>
        {problems.length > FIRST_SHOWN && (
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            Show {isOpen ? 'fewer' : 'more'}
          </button>
        )}
      </div>
      <ul class="scroll" aria-live="polite">
        {sorted.slice(0, isOpen ? MAX_SHOWN : FIRST_SHOWN).map((problem) => (
          <li key={problem.message}>
            <a href={pageOf(problem)}>
              <span class="badge">{problem.kind}</span> <span>{problem.message}</span>
            </a>
          </li>
        ))}
        {isOpen && problems.length > MAX_SHOWN && <li class="empty">dwcp fleet --all lists {problems.length - MAX_SHOWN} more.</li>}
      </ul>
    </section>
  )
}

function pageOf({ kind, node, workload }: Problem): string {
  if (workload !== undefined) return hrefOf('workloads', workload)
  if (kind === 'spec' || kind === 'workload') return hrefOf('workloads')
  return node === undefined && kind !== 'majority' && kind !== 'link' ? hrefOf('cluster') : hrefOf('nodes', node)
}
