import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { api } from './connection.js'
import { Panel } from './panel.js'
import { usePolled } from './polling.js'
import { Time } from './time.js'

const MAX_LINES = 200
const MAX_CONSOLE_CHARACTERS = 32_768
const LEVELS = ['debug', 'info', 'warn', 'error'] as const
const TONES = { debug: 'draining', info: '', warn: 'suspect', error: 'gone' }
// oxlint-disable-next-line no-control-regex -- A guest's console has the sequences that colour a terminal.
const TERMINAL_CODES = /\u001b\[[\d;?]*[A-Za-z]|[\u0000-\u0008\u000b-\u001f]/g

interface LogsProps {
  readonly name: string
  readonly isLive: boolean
}

/** Shows the last lines that a program has logged on any node. */
export function Logs({ name, isLive }: LogsProps): VNode {
  const [level, setLevel] = useState<(typeof LEVELS)[number]>('debug')
  return (
    <section aria-label="Logs">
      <div class="heading">
        <h2>Logs</h2>
        <select aria-label="Least level" onChange={(event) => setLevel(LEVELS[event.currentTarget.selectedIndex] ?? 'debug')}>
          {['All levels', 'From info', 'From warn', 'Only errors'].map((title) => (
            <option key={title}>{title}</option>
          ))}
        </select>
      </div>
      <Lines key={level} name={name} isLive={isLive} level={level} />
    </section>
  )
}

/** Shows what a machine has written to its serial console. */
export function Console({ name, isLive, isOff }: LogsProps & { readonly isOff: boolean }): VNode {
  const [decoder] = useState(() => new TextDecoder())
  const { value, failure } = usePolled<{ readonly text: string; readonly next: number }>(async (options, last) => {
    const { data, next } = await api.call('console.read', { workload: name, waitMs: 0, ...(last && { from: last.next }) }, options)
    const bytes = Uint8Array.from(atob(data), (character) => character.charCodeAt(0))
    return { text: ((last?.text ?? '') + decoder.decode(bytes, { stream: true })).slice(-MAX_CONSOLE_CHARACTERS), next }
  }, isLive && !isOff)
  const text = value?.text.replace(TERMINAL_CODES, '')
  if (isOff) return <Panel title="Console" empty="The machine is off." children={null} />
  return (
    <section aria-label="Console">
      <div class="heading">
        <h2>Console</h2>
      </div>
      <Tail failure={failure}>
        {text?.trim() === '' ? <div class="empty">The guest has written nothing to its serial console.</div> : text}
      </Tail>
    </section>
  )
}

function Lines({ name, isLive, level }: LogsProps & { readonly level: (typeof LEVELS)[number] }): VNode {
  const { value, failure } = usePolled((options) => api.call('logs.read', { workload: name, limit: MAX_LINES, level }, options), isLive)
  return (
    <Tail failure={failure}>
      {value?.lines.map((line, index) => (
        <p key={index} class={TONES[line.level]}>
          <Time at={line.timeMs} />
          <span class="toned">{line.level}</span>
          <span>
            {line.object !== '' && <span class="badge">{line.object}</span>} {line.text.trimEnd()}
          </span>
        </p>
      ))}
      {value?.lines.length === 0 && <div class="empty">No such line was logged.</div>}
      {value?.notes.map((note) => (
        <div key={note} class="suspect toned">
          {note}
        </div>
      ))}
    </Tail>
  )
}

/** Stays at its end while lines come, unless the user has scrolled up. */
function Tail({ failure, children }: { readonly failure: string | undefined; readonly children: ComponentChildren }): VNode {
  const box = useRef<HTMLDivElement>(null)
  const isAtEnd = useRef(true)
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight)
  })
  return (
    <>
      {failure !== undefined && <p class="outdated">Not up to date: {failure}</p>}
      <div
        class="scroll log"
        ref={box}
        role="group"
        aria-label="Lines"
        tabindex={0}
        onScroll={({ currentTarget: { clientHeight, scrollHeight, scrollTop } }) =>
          (isAtEnd.current = scrollHeight - scrollTop < clientHeight + 8)
        }
      >
        {children}
      </div>
    </>
  )
}
