import { harmless } from './harmless.js'

/** A column with a title. Columns are aligned to the left, except those that {@link right} makes. */
export type Column = string | { readonly title: string; readonly align: 'right' }

export const right = (title: string): Column => ({ title, align: 'right' })

/**
 * Formats a table with a title line. Each column is as wide as its widest cell, and columns are two spaces apart. Cells must be plain text.
 */
export function formatTable(columns: readonly Column[], rows: readonly (readonly string[])[]): readonly string[] {
  const lines = [columns.map((column) => (typeof column === 'string' ? column : column.title)), ...rows.map((row) => row.map(harmless))]
  const widths = columns.map((_, index) => Math.max(...lines.map((cells) => cells[index]?.length ?? 0)))
  return lines.map((cells) => {
    const padded = columns.map((column, index) => {
      const cell = cells[index] ?? ''
      const width = widths[index] ?? 0
      return typeof column === 'string' ? cell.padEnd(width) : cell.padStart(width)
    })
    return padded.join('  ').trimEnd()
  })
}
