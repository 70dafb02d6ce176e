import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { formatCount } from '../src/terminal/units.js'

const PAGE_ROWS = 25

/** A list that is filtered and cut into pages, with the controls for that. */
interface Paged<Row> {
  readonly shown: readonly Row[]
  readonly filter: string
  readonly search: VNode
  readonly pager: VNode | false
}

interface Choice {
  readonly filter: string
  readonly page: number
}

/** Keeps the rows whose text has each word of the filter, and gives one page of them. */
export function usePaged<Row>(
  what: string,
  rows: readonly Row[],
  textOf: (row: Row) => string,
  fields = 'name, node or state',
): Paged<Row> {
  // The entry of the browser's history keeps both, so that Back returns to the same rows.
  const [{ filter, page: wanted }, setChoice] = useState<Choice>(history.state?.[what] ?? { filter: '', page: 0 })
  const set = (choice: Choice): void => {
    setChoice(choice)
    history.replaceState({ ...history.state, [what]: choice }, '')
  }
  const words = filter.toLowerCase().split(/\s+/)
  const matches = rows.filter((row) => words.every((word) => textOf(row).toLowerCase().includes(word)))
  const lastPage = Math.max(0, Math.ceil(matches.length / PAGE_ROWS) - 1)
  const page = Math.min(wanted, lastPage)
  const shown = matches.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS)
  const turn = (label: string, to: number): VNode => {
    const exists = to >= 0 && to <= lastPage
    return (
      <button type="button" aria-disabled={!exists} onClick={() => exists && set({ filter, page: to })}>
        {label}
      </button>
    )
  }
  const search = (
    <input
      type="search"
      value={filter}
      aria-label={`Filter ${what}`}
      aria-keyshortcuts="/"
      placeholder={`Filter by ${fields}`}
      onInput={(event) => set({ filter: event.currentTarget.value, page: 0 })}
    />
  )
  const range = `${formatCount(page * PAGE_ROWS + 1)}–${formatCount(page * PAGE_ROWS + shown.length)} of ${formatCount(matches.length)}`
  const pager = lastPage > 0 && (
    <div class="row footer">
      <span class="muted" aria-live="polite">
        {range}
      </span>
      <span class="end" />
      {turn('Previous', page - 1)}
      {turn('Next', page + 1)}
    </div>
  )
  return { shown, filter, search, pager }
}
