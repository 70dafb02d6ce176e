import { messageOf } from '@dwcp/base'
import type { Job } from '@dwcp/core'
import type { ApiCallOptions } from '@dwcp/gateway/client'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { api } from './connection.js'
import { courseOf, sentencesOf } from './job-text.js'
import { refresh, usePolled } from './polling.js'
import { Elapsed } from './time.js'
import type { View } from './view.js'

/** Something that the user can tell a workload, a spec, a node or a job to do. */
export interface Order {
  readonly verb: string
  readonly subject: string
  /** Says what it would do. An order with neither this nor `fields` is given without a question. */
  readonly preview?: () => Promise<readonly string[]>
  /** The controls of its form. They get what the form had when the order was refused. */
  readonly fields?: (view: View, refused?: FormData) => VNode
  /** Whether the form comes back after a failure, so that the user can correct what was typed. */
  readonly keepsForm?: boolean
  /** Whether it deletes state. The user must then type the name of its subject. */
  readonly destroysState?: boolean
  /** Says what it waits for, and for how long at most. */
  readonly awaits?: string
  /** Whether it starts a job, which must get the `key`. */
  readonly isJob?: boolean
  /** Gives the order, and returns sentences about the outcome. With `options`, a job outlives its dialog. */
  readonly give: (given: {
    readonly form: FormData
    readonly key: string
    readonly options: ApiCallOptions
  }) => Promise<string | readonly string[]>
}

interface Progress {
  readonly effects?: readonly string[]
  readonly running?: { readonly key: string; readonly sinceMs: number }
  readonly outcome?: readonly string[]
  readonly failure?: string
  readonly refused?: FormData
}

const FOLLOW_MS = 500

const asks = ({ fields, preview }: Order): boolean => (fields ?? preview) !== undefined

/** Gives the order that cancels a job. */
export function cancelOrder({ id, kind, node, workload }: Job, { fleet }: View, isConfirmed = false): Order {
  return {
    verb: `Cancel the ${kind}`,
    subject: `of ${workload ?? node}`,
    ...(!isConfirmed && { preview: async () => ['The job gives up, unless it is past the step that cannot be taken back.'] }),
    awaits: 'Waiting for the job to give up, for at most 10 s.',
    async give() {
      const job = await api.call('jobs.cancel', { id, workload })
      if (job.state === 'running') return 'The job was told to give up, and has not ended yet. The list of jobs will show its outcome.'
      if (job.state === 'cancelled')
        return [
          kind === 'move' ? sentencesOf(job, fleet) : `The ${kind} was cancelled.`,
          kind === 'drain' ? 'What has moved stays where it is now.' : [],
        ].flat()
      return [
        `It was too late to cancel: the ${kind} has ${job.state === 'interrupted' ? 'been interrupted' : job.state}.`,
        [courseOf(job, fleet), ...sentencesOf(job, fleet)].filter(Boolean).join('. '),
      ]
    },
  }
}

/** The buttons that open the dialogs of these orders. */
export function OrderButtons({ view: { isLive, onOrder }, orders }: { readonly view: View; readonly orders: readonly Order[] }): VNode {
  // Stop and Start share a key where one takes the place of the other, so that the button keeps the focus.
  const hasStop = orders.some(({ verb }) => verb === 'Stop')
  const button = (order: Order): VNode => (
    <button
      key={order.verb === 'Start' && !hasStop ? 'Stop' : order.verb}
      type="button"
      class={order.destroysState ? 'gone toned' : ''}
      aria-disabled={!isLive}
      onClick={() => isLive && onOrder(order)}
    >
      {`${order.verb}${asks(order) ? '…' : ''}`}
    </button>
  )
  return <>{orders.map(button)}</>
}

/** Asks whether to give an order, gives it, and tells the outcome. Closing the dialog does not take a given order back. */
export function OrderDialog({ view, order, onClose }: { readonly view: View; readonly order: Order; readonly onClose: () => void }): VNode {
  const { verb, subject, preview, fields, destroysState = false } = order
  const dialog = useRef<HTMLDialogElement>(null)
  const [closed] = useState(() => new AbortController())
  const [{ effects, running, outcome, failure, refused }, setProgress] = useState<Progress>(fields && !preview ? { effects: [] } : {})
  const [typed, setTyped] = useState('')
  const fail = (error: unknown): void => setProgress({ failure: messageOf(error) })
  const give = (form: FormData): void => {
    // A page beyond loopback is no secure context, and so has no `randomUUID`.
    const key = crypto.getRandomValues(new Uint32Array(4)).join('-')
    setProgress({ running: { key, sinceMs: Date.now() } })
    const askAgain = (error: unknown): void => setProgress({ effects: effects ?? [], failure: messageOf(error), refused: form })
    const given = order
      .give({ form, key, options: { signal: closed.signal, keepsJob: true } })
      .then((text) => setProgress({ outcome: [text].flat() }), order.keepsForm ? askAgain : fail)
    void given.then(refresh)
  }
  useLayoutEffect(() => {
    dialog.current?.showModal()
    if (!asks(order)) give(new FormData())
    else preview?.().then((sentences) => setProgress({ effects: sentences }), fail)
    return () => closed.abort()
  }, [])
  const isConfirmed = effects !== undefined && (!destroysState || typed === subject)
  const close = useRef<HTMLButtonElement>(null)
  // The control that had the focus is gone once the order is given.
  useLayoutEffect(
    () => (effects ? dialog.current?.querySelector<HTMLElement>('input, select') : close.current)?.focus(),
    [effects, outcome, failure],
  )
  const job = usePolled(
    async (options) => (await api.call('jobs.list', { state: 'running' }, options)).jobs.find(({ key }) => key === running?.key),
    running !== undefined && order.isJob === true,
    FOLLOW_MS,
  ).value
  return (
    <dialog ref={dialog} aria-labelledby="order-title" onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          if (isConfirmed) give(new FormData(event.currentTarget))
        }}
      >
        <h2 id="order-title">{`${verb} ${subject}${effects ? '?' : ''}`}</h2>
        <div role="status">
          {effects && (
            <ul>
              {effects.map((effect) => (
                <li key={effect}>{effect}</li>
              ))}
            </ul>
          )}
          {(effects ?? outcome ?? failure) === undefined && (
            <p>{job ? sentencesOf(job, view.fleet).join(' ') : ((running && order.awaits) ?? 'Waiting for the node…')}</p>
          )}
          {outcome?.map((sentence, index) => (
            <p key={sentence} class={index > 0 ? 'muted' : ''}>
              {sentence}
            </p>
          ))}
          {failure && <p class="trouble">{failure}</p>}
        </div>
        {running && (
          <p class="muted">
            It has run <Elapsed sinceMs={running.sinceMs} />
            {job || !order.isJob ? ', and goes on if you close this.' : '.'}
          </p>
        )}
        {effects && fields?.(view, refused)}
        {effects && destroysState && (
          <label>
            Type <b>{subject}</b> to confirm
            <input type="text" autocomplete="off" spellcheck={false} onInput={(event) => setTyped(event.currentTarget.value)} />
          </label>
        )}
        <div class="row">
          {running && job && (
            <button type="button" class="gone toned" onClick={() => view.onOrder(cancelOrder(job, view, true))}>
              Cancel the {job.kind}
            </button>
          )}
          <button type="button" ref={close} onClick={() => dialog.current?.close()}>
            {effects && !verb.startsWith('Cancel') ? 'Cancel' : 'Close'}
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
