// Tells the runtime where the classes and functions of a bundle come from, and what their source calls them. The bundler renames what
// would clash, in the order of the imports, so the names in the bundle say nothing about the next build.
import { createHash } from 'node:crypto'
import { eachMapping, TraceMap } from '@jridgewell/trace-mapping'
import type { SourceFile } from '../messages/source-file.js'
import type { Bundle } from './bundle.js'

/** The bundler begins the code of each file with such a comment. */
const FILE_COMMENT = /^ {2}\/\/ (.+)$/
const PACKAGE = /^(?:.*\/)?node_modules\/((?:@[^/]+\/)?[^/]+)\/(.*)$/
const TOP_LEVEL = /^ {2}(?:var|class|(?:async )?function\*?) $/
const COMMON_JS_IMPORT = /^ {2}var (import_[\w$]+) = __toESM\(require_[\w$]+\(\)(?:, 1)?\);$/
const NAME = /^[\p{ID_Continue}$]+/u
const PRIVATE_MEMBER = /^( +) {2}(?:(?:get|set|async) |\*)*#[\p{ID_Continue}$]+(?:;| = |\()/u
/** What the bundler declares for its own ends. */
const GENERATED = /^(import|require|init)_|_exports\d*$/
/** The variables of a file that is evaluated at its first import are set then, which would overwrite carried values. */
const LAZY_FILE = /^ {2}var init_[\w$]+ = __esm\(/
const GLOBAL = String.raw`(?<![\w$#.])([A-Z]\w*|console|crypto|performance)`
const MEMBER = String.raw`(?:\.[\w$]+|\[[^\]]{1,200}\])`
/** The ways to write a property of what may be a global. */
const WRITES = [
  String.raw`${GLOBAL}${MEMBER}+(?: (?:[-+*/%|&^?]{0,2}|<<|>>>?)= |\+\+|--)`,
  String.raw`(?:\+\+|--|\bdelete )${GLOBAL}${MEMBER}`,
  String.raw`\b(?:Object|Reflect)\.(?:assign|set|definePropert(?:y|ies))\(${GLOBAL}`,
].map((source) => new RegExp(source, 'g'))
const SERVE = '$dwcp.serve('

/** Adds the statement that sets `declared` of guest/host.ts. No line moves, so the line table stays right. */
export function withDeclarations(code: string, { map, inputs, main }: Bundle, hidden: string): string {
  const texts = code.split('\n')
  const files: (SourceFile & { renamed: Record<string, string> })[] = []
  const fileOfLine: number[] = []
  const imports: string[] = []
  const lazyFiles = new Set<unknown>()
  for (const [index, text] of texts.entries()) {
    const path = FILE_COMMENT.exec(text)?.[1] ?? ''
    const content = inputs.get(path)
    if (content !== undefined) files.push({ line: index + 1, ...placeOf(path, main), ...traitsOf(content), renamed: {} })
    fileOfLine.push(files.length - 1)
    if (LAZY_FILE.test(text)) lazyFiles.add(files.at(-1))
    const imported = COMMON_JS_IMPORT.exec(text)?.[1]
    if (imported !== undefined) imports.push(`typeof ${imported} === 'object' && ${imported}`)
  }
  const variables = new Map<string, string>()
  const own = new Map<string, string>()
  eachMapping(new TraceMap(map), ({ generatedLine: line, generatedColumn: column, name: original }) => {
    if (original === null && column > 18) return
    const text = texts[line - 1] ?? ''
    const name = NAME.exec(text.slice(column, column + 200))?.[0]
    const file = files[fileOfLine[line - 1] ?? -1]
    if (name === undefined || file === undefined) return
    const before = text.slice(Math.max(0, column - 20), column)
    if (TOP_LEVEL.test(before) && file.file === '' && !lazyFiles.has(file) && !GENERATED.test(name)) {
      const naming = `name: ${JSON.stringify(original ?? name)}, place: ${JSON.stringify(file.place)}`
      own.set(name, `{ ${naming}, get: () => ${name}, set: ($dwcp) => { ${name} = $dwcp } }`)
    }
    if (TOP_LEVEL.test(before)) variables.set(name, `[${name}, ${JSON.stringify(original ?? name)}, ${line}]`)
    else if (original !== null && (/\b(class|function) $/.test(before) || text.startsWith(' = ', column + name.length)))
      file.renamed[name] = original
  })
  const ownCode = texts.filter((_, index) => files[fileOfLine[index] ?? -1]?.file === '').join('\n')
  const globals = globalsOf(ownCode)
    .filter((name) => !variables.has(name))
    .map((name) => `((all) => ({ name: '${name}', place: 'global', get: () => all, set() {} }))(globalThis.${name})`)
  const words = ownCode.includes('startsOver') ? wordsOf(ownCode) : []
  const declared = `{ words: ${JSON.stringify(words.join(' '))}, files: ${JSON.stringify(files)}, imports: [${imports.join()}], variables: [${[...variables.values()].join()}], own: [${[...globals, ...own.values()].join()}], privateLines: ${JSON.stringify(privateLinesOf(texts))}, hidden: ${hidden} }`
  const at = code.lastIndexOf(SERVE)
  return `${code.slice(0, at)}$dwcp.declared = ${declared}; ${code.slice(at)}`
}

/** The globals that count as variables. Libraries put things of their own there, so one counts only if the user's code uses it so. */
function globalsOf(code: string): string[] {
  // The bundler renames a variable or a parameter that has the name of a global which is in use.
  const usesAlias = (name: string): boolean =>
    new RegExp(String.raw`(?<![\w$#."/-])${name}(?:\.\w|[[,;)])`).test(code) &&
    !new RegExp(String.raw`\b(?:var|let|const) ${name}\b|[(,] ?${name}(?:, [\w$, ]*)?\) (?:=>|\{)`).test(code)
  const written = WRITES.flatMap((pattern) => Array.from(code.matchAll(pattern), ([, name = '']) => name))
  return [...new Set([...(/\bglobalThis\b/.test(code) || ['self', 'global'].some(usesAlias) ? ['globalThis'] : []), ...written])]
}

/** The words outside of strings, also as they were before the bundler renamed them. That of a member begins with a dot. */
function wordsOf(code: string): string[] {
  const bare = code.replaceAll(/"(?:[^"\\\n]|\\.)*"/g, '').replaceAll(/\bstatic |\.\.\./g, (mark) => (mark === '...' ? ' ' : '.'))
  const words = bare.match(/\.?#?[\p{ID_Continue}$]+/gu) ?? []
  return [...new Set(words.flatMap((word) => [word, word.replace(/\d$/, ''), word.replace(/^_|\d+$/g, '')]))]
}

/** The first and the last line of each class whose instances have #private members. The bundler indents all code alike. */
function privateLinesOf(texts: readonly string[]): (readonly [number, number])[] {
  const classes = new Map<number, number>()
  const openAt = new Map<number, number>()
  for (const [index, text] of texts.entries()) {
    if (text.endsWith('{') && /\bclass /.test(text)) openAt.set(text.search(/\S/), index)
    const indent = PRIVATE_MEMBER.exec(text)?.[1]
    const first = openAt.get(indent?.length ?? -1)
    if (first === undefined || classes.has(first + 1)) continue
    classes.set(first + 1, 1 + texts.findIndex((one, at) => at > first && one.startsWith(`${indent}}`)))
  }
  return [...classes]
}

/** Neither the version of a package nor the name of the main file is a part of it, since both change from one build to the next. */
function placeOf(path: string, main: string): Pick<SourceFile, 'place' | 'file'> {
  const [, name, file = ''] = PACKAGE.exec(path) ?? []
  return { place: path === main ? 'main file' : (name ?? path), file }
}

function traitsOf(content: Buffer): Pick<SourceFile, 'hash' | 'hasWeakMaps'> {
  return { hash: createHash('sha256').update(content).digest('hex').slice(0, 8), hasWeakMaps: content.includes('WeakMap') }
}
