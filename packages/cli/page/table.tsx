import type { ComponentChildren, VNode } from 'preact'
import type { Column } from '../src/terminal/table.js'

/** A table of these rows. A column without a title has their buttons. */
export function Table({ columns, children }: { readonly columns: readonly Column[]; readonly children: ComponentChildren }): VNode {
  const head = (column: Column): VNode => {
    if (typeof column !== 'string') return <th class="number">{column.title}</th>
    return column === '' ? <th aria-label="Actions" /> : <th>{column}</th>
  }
  return (
    <table>
      <thead>
        <tr>{columns.map(head)}</tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  )
}
