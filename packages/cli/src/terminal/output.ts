import { styleText } from 'node:util'
import { harmless, harmlessLines } from './harmless.js'

type Style = 'bold' | 'dim' | 'green' | 'red' | 'yellow' | 'cyan'

/** Functions that colour text. Without colours they return the text unchanged. */
export type Palette = Readonly<Record<Style, (text: string) => string>>

/**
 * Where a command writes its results: lines of text for a person, or with `--json` one JSON object a line for a program. Names and messages
 * may come from anybody, so all that passes here is made harmless.
 */
export interface Output {
  readonly json: boolean
  /** Whether a person is watching on a terminal, so that progress can be drawn. */
  readonly live: boolean
  readonly palette: Palette
  /** Writes a line for a person. With `--json` it does nothing. */
  readonly line: (text?: string) => void
  /** Writes a value that the user has asked for. It keeps its line breaks, and a pipe or a file gets it exactly. */
  readonly value: (text: string) => void
  /** Clears the terminal, if a person is watching. */
  readonly clear: () => void
  /** Writes an object for a program. Without `--json` it does nothing. */
  readonly record: (record: object) => void
  lines(texts: readonly string[], indent?: string): void
  /** Says one thing in both forms. */
  tell(text: string | readonly string[], record: object): void
}

interface Screen {
  readonly isTTY?: boolean
  write(text: string): unknown
}

/** The sequences that the palette makes. A name that has one can only colour the rest of its own line. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they begin with an escape
const COLOURS = /(\u001b\[(?:1|2|22|31|32|33|36|39)m)/ // oxlint-disable-line no-control-regex
const RESET = '\u001b[0m'
const CLEAR_SCREEN = '\u001b[H\u001b[2J'

/** NO_COLOR (https://no-color.org) switches off colours and also the moving progress line. */
export function createOutput(options: { readonly json: boolean; readonly screen: Screen; readonly env: NodeJS.ProcessEnv }): Output {
  const { json, screen, env } = options
  const live = !json && screen.isTTY === true && !env['NO_COLOR'] && env['TERM'] !== 'dumb'
  return {
    json,
    live,
    palette: createPalette(live),
    line(text = '') {
      if (!json) screen.write(`${live ? harmlessWithColours(text) : harmless(text)}\n`)
    },
    value(text) {
      if (!json) screen.write(`${screen.isTTY ? harmlessLines(text).join('\n') : text}\n`)
    },
    clear() {
      if (live) screen.write(CLEAR_SCREEN)
    },
    record(record) {
      if (json) screen.write(`${harmless(JSON.stringify(record))}\n`)
    },
    lines(texts, indent = '') {
      for (const text of texts) this.line(indent + text)
    },
    tell(text, record) {
      this.lines([text].flat())
      this.record(record)
    },
  }
}

/** The output of a command that may have the flag `--json`. */
export function outputFor(json = false, screen: Screen = process.stdout): Output {
  return createOutput({ json, screen, env: process.env })
}

/** Writes to the standard error. Further lines of the text are indented, so that none passes for a message of its own. */
export function printNotice(text: string): void {
  process.stderr.write(`${harmlessLines(text).join('\n  ')}\n`)
}

export function createPalette(colours: boolean): Palette {
  const paint = (style: Style) => (text: string) => (colours ? styleText(style, text, { validateStream: false }) : text)
  return {
    bold: paint('bold'),
    dim: paint('dim'),
    green: paint('green'),
    red: paint('red'),
    yellow: paint('yellow'),
    cyan: paint('cyan'),
  }
}

function harmlessWithColours(text: string): string {
  const parts = text.split(COLOURS).map((part, index) => (index % 2 === 1 ? part : harmless(part)))
  return parts.length === 1 ? parts.join('') : `${parts.join('')}${RESET}`
}
