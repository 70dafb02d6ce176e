import { DwcpError } from '@dwcp/interface'
import { CsvError, type Options, parse } from 'csv-parse/sync'
import { decimalComma, decimalPoint, type NumberStyle, numberStyleOf } from './number-style.js'

/** What a table must have. @public */
export interface TableOptions {
  /** Of the errors that name line, column and cause. */
  readonly code: string
  /** Columns that must be there; the title is the first row that has them all. */
  readonly needed: readonly string[]
  /** Columns that hold numbers: by these it is told whether decimals have a point or a comma. */
  readonly numbers: readonly string[]
}

/** One row below the title. Columns go by their names, whatever the case of their letters. @public */
export interface TableRow {
  /** Where it is in the file, from 1. */
  readonly line: number
  /** Whether there is something in that column; programs write NA for nothing too. */
  has(column: string): boolean
  /** Without blanks around it; empty where there is no such column. */
  text(column: string): string
  /** 0 or more. */
  number(column: string): number
  /** Seconds, or a date like `2024-01-31 12:00:00`, in UTC unless it says otherwise, as seconds since 1970. */
  seconds(column: string): number
  /** An error that names this row. */
  refuse(why: string): DwcpError
}

const SEPARATORS = [',', ';', '\t', '|'] as const
/** Above the title may be what the table is about. */
const ROWS_ABOVE = 50
const SHOWN = 80
const NOTHING = /^(|n\/?a|nan|null|none|-)$/i
const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?))? ?(Z|[+-]\d\d:?\d\d)?$/i
/** Blanks that web pages and word processors put in. */
const NO_BREAK = /[\u00a0\u202f]/g
/** In the year 5138, or in 1973 if these are milliseconds. */
const SECONDS_MAX = 1e11

const PARSING = {
  bom: true,
  record_delimiter: ['\r\n', '\n', '\r'],
  relax_column_count: true,
  relax_quotes: true,
  skip_empty_lines: true,
  skip_records_with_empty_values: true,
  trim: true,
} satisfies Options

interface Record {
  readonly line: number
  readonly fields: readonly string[]
}

/**
 * Reads a table as spreadsheets, editors and programs save it: fields separated by commas, semicolons, tabs or bars, in quotes or not, with a
 * byte order mark, rows above the title, empty rows, and decimals after a point or a comma.
 *
 * @throws an error of `code`, which names the line, the column and what is wrong there; `details.line` has the line too
 */
export function readTable(text: string, options: TableOptions): readonly TableRow[] {
  checkArguments(text, options)
  const refuse = (line: number, why: string): DwcpError => new DwcpError(options.code, `line ${line}: ${why}`, { details: { line } })
  const plain = text.normalize('NFC').replaceAll(NO_BREAK, ' ')
  const { separator, title } = findTitle(plain, options.needed, refuse)
  const records = recordsOf(plain, { delimiter: separator }, refuse).filter(({ line }) => line > title.line)
  const names = title.fields.map(plainName)
  // A title that has both `Name` and `name` means the exact one.
  const places = new Map([...names, ...title.fields].map((name, at) => [name, at % names.length]))
  const fieldOf = ({ fields }: Record, column: string): string => fields[places.get(column) ?? -1]?.trim() ?? ''
  // Full-width digits are digits.
  const figureOf = (record: Record, column: string): string => fieldOf(record, column).normalize('NFKC')
  const figures = records.flatMap((record) =>
    options.numbers.map((column) => ({ column, line: record.line, text: figureOf(record, column) })),
  )
  const numberOf = styleOf(figures, separator, refuse)
  return records.map((record): TableRow => {
    const { fields, line } = record
    if (fields.slice(names.length).some((field) => field !== ''))
      throw refuse(
        line,
        `there are ${fields.length} fields, and ${names.length} in the title: a field with a "${separator}" in it needs quotes`,
      )
    const number = (column: string): number => {
      const value = numberOf(figureOf(record, column))
      if (value >= 0 && value < Number.POSITIVE_INFINITY) return value
      throw refuse(line, `${column} is "${fieldOf(record, column).slice(0, SHOWN)}", not a number of 0 or more`)
    }
    return {
      line,
      has: (column) => !NOTHING.test(fieldOf(record, column)),
      text: (column) => fieldOf(record, column),
      number,
      seconds: (column) => {
        const [, day, time = '00:00', zone = 'Z'] = DATE.exec(fieldOf(record, column)) ?? []
        const value = day === undefined ? number(column) : Date.parse(`${day}T${time.replace(',', '.')}${zone}`) / 1000
        if (value < SECONDS_MAX) return value
        throw refuse(
          line,
          `${column} is "${fieldOf(record, column)}", which is ${day === undefined ? 'in milliseconds, not in seconds' : 'no date'}`,
        )
      },
      refuse: (why) => refuse(line, why),
    }
  })
}

function checkArguments(text: unknown, options: Partial<TableOptions> | undefined): void {
  if (typeof text !== 'string') throw new TypeError('text must be a string: decode the bytes of a file first, as TextDecoder does')
  if (typeof options?.code !== 'string') throw new TypeError('options.code must be a string')
  for (const name of ['needed', 'numbers'] as const) {
    const columns = options[name]
    if (!Array.isArray(columns) || columns.some((column) => typeof column !== 'string'))
      throw new TypeError(`options.${name} must be an array of names of columns`)
  }
}

type Refusal = (line: number, why: string) => DwcpError

/** The separator is the one by which the names of the columns come apart. */
function findTitle(text: string, needed: readonly string[], refuse: Refusal): { readonly separator: string; readonly title: Record } {
  const missingIn = ({ fields }: Record): readonly string[] => {
    const names = new Set(fields.map(plainName))
    return needed.filter((name) => !names.has(name))
  }
  let nearest: Record = { line: 1, fields: [] }
  for (const separator of SEPARATORS) {
    // An error means nothing where the separator may be a wrong one. Below the title it is found again.
    for (const title of recordsOf(text, { delimiter: separator, to: ROWS_ABOVE })) {
      const missing = missingIn(title)
      if (missing.length === 0) return { separator, title }
      if (missing.length < missingIn(nearest).length || nearest.fields.length === 0) nearest = title
    }
  }
  const found = nearest.fields.join(',').slice(0, 2 * SHOWN)
  throw refuse(nearest.line, `the title has no ${missingIn(nearest).join(', ')}: it is "${found}"`)
}

/** Reads rows up to the first error, which `refuse` reports. Without it the error is left out. */
function recordsOf(text: string, options: Options, refuse?: Refusal): readonly Record[] {
  const records: Record[] = []
  const onRecord = (fields: readonly string[], { lines }: { readonly lines: number }): null => {
    records.push({ line: lines, fields })
    return null
  }
  try {
    parse(text, { ...PARSING, ...options, on_record: onRecord })
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    if (refuse) throw refuse(Number(error['lines']), error.message)
  }
  return records
}

interface Figure {
  readonly column: string
  readonly line: number
  readonly text: string
}

function styleOf(figures: readonly Figure[], separator: string, refuse: Refusal): NumberStyle {
  const style = numberStyleOf(figures.map(({ text }) => text))
  if (typeof style !== 'string') return style
  // Whoever has decimal commas separates fields by something else, or has commas in the numbers.
  const unclear = figures.find(({ text }) => text === style)
  if (unclear === undefined || (separator === ',' && !figures.some(({ text }) => text.includes(',')))) return decimalPoint
  const readings = `${decimalPoint(style)} or ${decimalComma(style)}`
  throw refuse(unclear.line, `${unclear.column} is "${style}", which can be ${readings}: write thousands without a mark`)
}

/** `CPU milli` is `cpu_milli`. */
const plainName = (name: string): string =>
  name
    .normalize('NFKC')
    .trim()
    .toLowerCase()
    .replaceAll(/[\s-]+/g, '_')
