import type { ComponentChildren, VNode } from 'preact'
import { toneOf } from '../src/dashboard/spec-tones.js'

interface PanelProps {
  readonly title: string
  /** What stands at the right of the title. */
  readonly note?: ComponentChildren
  /** Why the content is not up to date. */
  readonly failure?: string | undefined
  /** What to say in place of the children, if there are none. */
  readonly empty?: string | false
  readonly footer?: ComponentChildren
  readonly children: ComponentChildren
}

/** A card with a title, whose content scrolls. */
export function Panel({ title, note, failure, empty = false, footer, children }: PanelProps): VNode {
  return (
    <section aria-label={title}>
      <div class="heading">
        <h2>{title}</h2>
        <div class="row muted">{note}</div>
      </div>
      {failure !== undefined && <p class="outdated">Not up to date: {failure}</p>}
      {empty === false ? (
        <div class="scroll" role="group" aria-label={title} tabindex={0}>
          {children}
        </div>
      ) : (
        failure === undefined && <p class="empty">{empty}</p>
      )}
      {footer}
    </section>
  )
}

/** A state in its colour. What is at rest on purpose is grey. */
export function State({ state }: { readonly state: string }): VNode {
  return <span class={`badge state ${state === 'stopped' || state === 'finished' ? '' : toneOf(state)}`}>{state}</span>
}

/** Draws a part of a whole. */
export function Bar({ part, whole, tone = '' }: { readonly part: number; readonly whole: number; readonly tone?: string }): VNode {
  return (
    <span class={`bar ${tone}`}>
      <span style={{ width: `${(100 * part) / (whole || 1)}%` }} />
    </span>
  )
}

/** An entry of a description list. */
export function Fact({ name, children }: { readonly name: string; readonly children: ComponentChildren }): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}
