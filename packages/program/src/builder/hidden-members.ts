// Finds the members that TypeScript's classes declare `private` or `protected`, which the bundler removes with the types. The bundle's code
// stays as it is, since the digests of released migrations depend on it.
import { eachMapping, originalPositionFor, TraceMap } from '@jridgewell/trace-mapping'
import { ProgramError } from '../messages/program-error.js'
import type { Bundle } from './bundle.js'
import { decodeSource } from './refusals.js'
import { type Node, readSyntax } from './syntax.js'

/** A line from 1, and a column from 0. */
interface Position {
  readonly line: number
  readonly column: number
}

interface Member extends Position {
  /** Is undefined for a name that is computed. */
  readonly name: string | undefined
}

/** TypeScript allows no line break after a modifier. */
const GAP = String.raw`(?:[^\S\n\r]|/\*(?:(?!\*/).)*\*/)`
const MODIFIER = String.raw`(?:static|readonly|override|declare|abstract|async|accessor|get|set)${GAP}+(?=[\p{ID_Start}$_'"[*])`
const KEY = String.raw`(?:(?<word>[\p{ID_Continue}$]+)|(?<quote>['"])(?<text>.*?)\k<quote>|(?<=\[\s*))`
/** Text that looks like such a member. It looks ahead, so that one in a comment hides no real one behind it. */
const CANDIDATE = new RegExp(
  String.raw`\b(?:private|protected)\b(?=(?<before>${GAP}*(?:${MODIFIER})*(?:\*${GAP}*)?(?:\[\s*)?)${KEY})`,
  'gu',
)
const LINE_BREAK = /\r\n|[\n\r\u2028\u2029]/
const VARIABLE = /^[\p{ID_Continue}$.]+$/u

/** Gives the code of the list `hidden` in guest/host.ts. @throws `ERR_PROGRAM_BUILD` */
export async function hiddenMembersOf(code: string, { inputs, map }: Bundle): Promise<string> {
  const byFile = new Map<string, readonly Member[]>()
  for (const [file, content] of inputs) {
    const members = /\.([cm]?ts|tsx)$/i.test(file) ? await membersIn(file, await decodeSource(file, content)) : []
    if (members.length > 0) byFile.set(file, members)
  }
  if (byFile.size === 0) return '[]'
  const trace = new TraceMap(map)
  const { nodes } = await readSyntax(code, map)
  const originOf = ({ line, column }: Position): Position & { readonly file: string } => {
    const found = originalPositionFor(trace, { line, column })
    return { file: decodeURIComponent(found.source ?? ''), line: found.line ?? 0, column: found.column ?? 0 }
  }
  // An inner class comes before the one around it.
  const classes = nodes
    .filter(({ type }) => type === 'ClassDeclaration' || type === 'ClassExpression')
    .toSorted((one, other) => other['start'] - one['start'])
  const taken = new Set<Member>()
  const entries = classes.flatMap(({ body, loc }) => {
    const first = originOf(body.loc.start)
    const last = originOf({ line: loc.end.line, column: loc.end.column - 1 })
    const members = byFile.get(first.file)?.filter((one) => !taken.has(one) && isBefore(first, one) && isBefore(one, last))
    if (members === undefined) return []
    const names = members.map((member) => {
      taken.add(member)
      if (member.name !== undefined) return JSON.stringify(member.name)
      const isAt = (origin: Position): boolean => !isBefore(origin, member) && !isBefore(member, origin)
      const key = body.body.find((one: Node) => one['computed'] && isAt(originOf(one['key'].loc.start)))?.key
      const variable = key === undefined ? '' : code.slice(key.start, key.end)
      // What the top level cannot name is a symbol, as a rule, and no call can name one.
      return VARIABLE.test(variable) ? `(() => { try { return ${variable} } catch {} })()` : 'null'
    })
    return `[${loc.start.line}, ${loc.end.line}, [${names.join()}]]`
  })
  return `[${entries.join()}]`
}

const isBefore = (one: Position, other: Position): boolean => (one.line - other.line || one.column - other.column) < 0

/** The bundler tells code from comments and strings: a candidate counts if its name is a token, and its modifier was removed. */
async function membersIn(file: string, text: string): Promise<Member[]> {
  const lines = text.split(LINE_BREAK)
  const candidates = lines.flatMap((one, index) =>
    [...one.matchAll(CANDIDATE)].flatMap(({ 0: modifier, index: at, groups }) => {
      const { before = '', text: quoted, word } = groups ?? {}
      const name = quoted ?? (before.includes('[') ? undefined : word)
      return /^\s+static\s/.test(before) ? [] : { line: index + 1, at, column: at + modifier.length + before.length, name }
    }),
  )
  if (candidates.length === 0) return []
  const { transform } = await import('esbuild')
  // With these changes, the fields that have only a type stay in the code.
  const declared = lines.map((one) =>
    one.replaceAll(/\bdeclare(?=\s+(private|protected)\b)|(?<=\b(private|protected)\s+)declare(?=\s+[\w$])/g, '       '),
  )
  const tsconfigRaw = { compilerOptions: { useDefineForClassFields: true, experimentalDecorators: true } }
  const loader = /x$/i.test(file) ? 'tsx' : 'ts'
  const options = { loader, sourcemap: 'external', sourcefile: file, logLevel: 'silent' } as const
  const { code, map } = await transform(declared.join('\n'), options)
    .catch(() => transform(declared.join('\n'), { ...options, tsconfigRaw }))
    .catch((cause: unknown) => {
      throw new ProgramError('ERR_PROGRAM_BUILD', `${file}: its private members cannot be found: ${String(cause)}`)
    })
  const generated = code.split('\n')
  const tokens = new Map<string, string>()
  eachMapping(new TraceMap(map), ({ generatedColumn: column, generatedLine, originalColumn, originalLine }) => {
    tokens.set(`${originalLine} ${originalColumn}`, generated[generatedLine - 1]?.slice(column, column + 10) ?? '')
  })
  return candidates.filter(
    ({ at, column, line }) => tokens.has(`${line} ${column}`) && !/^(private|protected)\b/.test(tokens.get(`${line} ${at}`) ?? ''),
  )
}
