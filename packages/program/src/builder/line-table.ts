import { eachMapping, TraceMap } from '@jridgewell/trace-mapping'

/** With this the runtime finds the place in the source for a place in the bundle. */
export interface LineTable {
  /** Sorted entries of five words: line and column in the bundle, the file's index, and line and column in it. All count from 0. */
  readonly lines: Uint32Array
  readonly files: readonly string[]
}

/** As esbuild prints them. A method of such a name has no space after it, and a field has `=`. */
const UNMARKED = /^(return|const|let|var|if|for|switch) [^=]/

/**
 * Makes the table, and the code to which it belongs. The engine notes the line of a statement only if that is an expression, so that
 * `return this.a.b` would fail at an earlier line. Such statements of the user's files get `0;` in place of the end of their indentation.
 */
export function withLineTable(bundled: string, sourceMap: string): { readonly code: string; readonly table: LineTable } {
  const texts = bundled.split('\n')
  const words: number[] = []
  const indexes = new Map<string, number>()
  eachMapping(new TraceMap(sourceMap), ({ source, generatedLine, generatedColumn: column, originalLine, originalColumn }) => {
    if (source === null || source === '<stdin>' || source.startsWith('dwcp:')) return
    const line = generatedLine - 1
    const isLibrary = source.includes('node_modules/')
    // The table lies in the program's memory, so a library has only one entry for each line.
    if (isLibrary && words.at(-5) === line) return
    const text = texts[line] ?? ''
    const indentation = text.search(/\S/)
    // An entry before the first word only repeats the line above.
    if (column < indentation && words.at(-2) === originalLine - 1 && words.at(-1) === originalColumn) return
    const index = indexes.get(source) ?? indexes.size
    indexes.set(source, index)
    words.push(line, column, index, originalLine - 1, originalColumn)
    const isStatement = column <= indentation && indentation >= 2 && /[{};]$/.test(texts[line - 1] ?? '')
    if (!isLibrary && isStatement && UNMARKED.test(text.trimStart()))
      texts[line] = `${text.slice(0, indentation - 2)}0;${text.slice(indentation)}`
  })
  const files = [...indexes.keys()].map((name) => decodeURIComponent(name).replace(/.*node_modules\//, 'node_modules/'))
  return { code: texts.join('\n'), table: { lines: Uint32Array.from(words), files } }
}
