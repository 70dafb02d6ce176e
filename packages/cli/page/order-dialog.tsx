import { messageOf } from '@dwcp/base'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { refresh } from './polling.js'

/** Something that the user can tell a workload or its spec to do. */
export interface Order {
  readonly verb: string
  readonly subject: string
  /** Says what it would do. An order without this is given without a question. */
  readonly preview?: () => Promise<readonly string[]>
  /** Whether it deletes state. The user must then type the name of its subject. */
  readonly destroysState?: boolean
  /** Gives the order, and returns a sentence about the outcome. */
  readonly give: () => Promise<string>
}

interface Progress {
  readonly effects?: readonly string[]
  readonly isRunning?: boolean
  readonly outcome?: string
  readonly failure?: string
}

/** Asks whether to give an order, gives it, and tells the outcome. Closing the dialog does not take a given order back. */
export function OrderDialog({ order, onClose }: { readonly order: Order; readonly onClose: () => void }): VNode {
  const { verb, subject, preview, destroysState = false } = order
  const dialog = useRef<HTMLDialogElement>(null)
  const [{ effects, isRunning = false, outcome, failure }, setProgress] = useState<Progress>({})
  const [typed, setTyped] = useState('')
  const fail = (error: unknown): void => setProgress({ failure: messageOf(error) })
  const give = (): void => {
    setProgress({ isRunning: true })
    const given = order.give().then((text) => setProgress({ outcome: text }), fail)
    void given.then(refresh)
  }
  useLayoutEffect(() => {
    dialog.current?.showModal()
    if (preview === undefined) give()
    else preview().then((sentences) => setProgress({ effects: sentences }), fail)
  }, [])
  const isConfirmed = effects !== undefined && (!destroysState || typed === subject)
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isConfirmed) give()
  }
  const close = useRef<HTMLButtonElement>(null)
  // The control that had the focus is gone once the order is given.
  useLayoutEffect(() => (isRunning ? close.current?.focus() : undefined), [isRunning])
  return (
    <dialog ref={dialog} aria-labelledby="order-title" onClose={onClose}>
      <form onSubmit={submit}>
        <h2 id="order-title">{`${verb} ${subject}${effects ? '?' : ''}`}</h2>
        <div role="status">
          {effects && (
            <ul>
              {effects.map((effect) => (
                <li key={effect}>{effect}</li>
              ))}
            </ul>
          )}
          {(effects ?? outcome ?? failure) === undefined && <p class="muted">Waiting for the node…</p>}
          {outcome && <p>{outcome}</p>}
          {failure && <p class="trouble">{failure}</p>}
        </div>
        {effects && destroysState && (
          <label>
            Type <b>{subject}</b> to confirm
            <input
              type="text"
              autocomplete="off"
              spellcheck={false}
              ref={focusOnce}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        )}
        <div class="row">
          <button type="button" ref={close} onClick={() => dialog.current?.close()}>
            {effects ? 'Cancel' : 'Close'}
          </button>
          {effects && (
            <button type="submit" class={destroysState ? 'primary gone' : 'primary'} aria-disabled={!isConfirmed}>
              {verb}
            </button>
          )}
        </div>
      </form>
    </dialog>
  )
}

const focusOnce = (input: HTMLInputElement | null): void => input?.focus()
