// Puts many bugs into one bundle, each behind a switch. A bundle of its own would cost each bug as much as five seeds, since V8 would
// have to optimise all code again.
import ts from 'typescript'
import { type Edit, type Hunk, placeOf, sideOf } from './diff.js'

interface Change {
  readonly start: number
  readonly end: number
  readonly text: string
}

/** A block or an expression, as one bug has it. */
interface Variant extends Change {
  readonly bug: number
  readonly isBlock: boolean
}

export interface SwitchedBugs {
  /** With these, code that a bug changes calls the global `__isPlanted` with the bug's index, and runs as changed if that returns true. */
  readonly edits: readonly Edit[]
  /** The indexes of the bugs that cannot have a switch, such as one that adds a method. */
  readonly leftOut: readonly number[]
}

/** @param read - Gives the text of a source file. */
export function switchBugs(bugs: readonly (readonly Hunk[])[], read: (file: string) => string): SwitchedBugs {
  const files = [...new Set(bugs.flat().map(({ file }) => file))]
  const sources = files.map((file) => ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest, true))
  const found = bugs.map((hunks, bug) =>
    sources.map((source) => {
      const changes = hunks.filter(({ file }) => file === source.fileName).flatMap((hunk) => changesOf(hunk, source.text))
      return variantsOf(source, changes, bug)
    }),
  )
  const switched = found.filter((inFiles) => !inFiles.includes(undefined))
  const edits = sources.map(({ fileName, text }, at) => {
    const variants = switched
      .flatMap((inFiles) => inFiles[at] ?? [])
      .toSorted((one, other) => one.start - other.start || other.end - one.end)
    return { file: fileName, from: text, to: withSwitches(text, { start: 0, end: text.length }, variants) }
  })
  return { edits, leftOut: found.flatMap((inFiles, bug) => (switched.includes(inFiles) ? [] : [bug])) }
}

/** One for each run of changed lines, without what both sides begin and end with. */
function changesOf(hunk: Hunk, source: string): readonly Change[] {
  const { lines } = hunk
  const isKept = (at: number): boolean => (lines[at] ?? ' ').startsWith(' ')
  return lines.flatMap((_, first) => {
    if (isKept(first) || !isKept(first - 1)) return []
    let last = first
    while (!isKept(last)) last++
    const old = sideOf(lines.slice(first, last), '-')
    const text = sideOf(lines.slice(first, last), '+')
    const start = placeOf(hunk, source) + sideOf(lines.slice(0, first), '-').length
    const most = Math.min(old.length, text.length)
    let head = 0
    let tail = 0
    while (head < most && old[head] === text[head]) head++
    while (head + tail < most && old.at(-1 - tail) === text.at(-1 - tail)) tail++
    return isIdle(old, text) ? [] : [{ start: start + head, end: start + old.length - tail, text: text.slice(head, text.length - tail) }]
  })
}

/** Undefined if some change lies in no block or expression that is still one afterwards. */
function variantsOf(source: ts.SourceFile, changes: readonly Change[], bug: number): readonly Variant[] | undefined {
  const around = (change: Change, node: ts.Node): Variant | undefined => {
    const place = { start: node.getStart(), end: node.end }
    if (!contains(place, change)) return undefined
    const inner = ts.forEachChild(node, (child) => around(change, child))
    const isBlock = ts.isBlock(node)
    const { body, initializer } = Object(node.parent)
    const isValue = ts.isExpression(node) && (node === body || node === initializer)
    if (inner || !(isBlock || isValue)) return inner
    const own = changes.filter((one) => contains(place, one))
    const text = own.map((one, at) => source.text.slice(own[at - 1]?.end ?? place.start, one.start) + one.text).join('')
    const variant = { ...place, bug, isBlock, text: text + source.text.slice(own.at(-1)?.end, place.end) }
    return isWhole(variant) ? variant : undefined
  }
  const variants = changes.flatMap((change) => around(change, source) ?? [])
  if (variants.length < changes.length) return undefined
  const isCovered = (one: Variant, at: number): boolean =>
    variants.some((other, index) => contains(other, one) && (index < at || !contains(one, other)))
  return variants.filter((one, at) => !isCovered(one, at))
}

function isWhole({ isBlock, text }: Variant): boolean {
  const source = ts.createSourceFile('part.ts', `async function* part() { ${isBlock ? text : `(${text})`} }`, ts.ScriptTarget.Latest)
  const [part] = source.statements
  const inside = part && ts.isFunctionDeclaration(part) ? part.body?.statements : undefined
  return Object(source).parseDiagnostics.length === 0 && source.statements.length === 1 && inside?.length === 1
}

/** @param variants - Sorted by their places, with outer ones before those that they contain. */
function withSwitches(source: string, { start, end }: Omit<Change, 'text'>, variants: readonly Variant[]): string {
  const [first, ...rest] = variants
  if (first === undefined) return source.slice(start, end)
  const inner = rest.filter((one) => contains(first, one))
  const sound = withSwitches(source, first, inner)
  const isOn = `__isPlanted(${first.bug})`
  const both = first.isBlock ? `{ if (${isOn}) ${first.text} else ${sound} }` : `(${isOn} ? (${first.text}) : (${sound}))`
  return source.slice(start, first.start) + both + withSwitches(source, { start: first.end, end }, rest.slice(inner.length))
}

const contains = (outer: Omit<Change, 'text'>, inner: Omit<Change, 'text'>): boolean => outer.start <= inner.start && inner.end <= outer.end

/** Whether the lines are only comments, or imports that lose names. The bundle needs no such change. */
function isIdle(old: string, text: string): boolean {
  const codeOf = (lines: string): string => lines.replaceAll(/^\s*(\/\/.*|\/\*\*.*\*\/)?\n/gm, '')
  const wordsOf = (lines: string): readonly string[] => codeOf(lines).match(/[\w$./@-]+/g) ?? []
  return /^(import .*\n)*$/.test(codeOf(old + text)) && wordsOf(text).every((word) => wordsOf(old).includes(word))
}
