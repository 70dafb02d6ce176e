// Writes the types of @dwcp/client from the table of operations. They stand alone, so that the client needs none of the node's packages.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type JsonSchema, toJsonSchema } from '@valibot/to-json-schema'
import ts from 'typescript'
import type { OperationDescription } from '../packages/dwcp/src/index.ts'
import { WORKLOAD_STATUSES } from '../packages/dwcp/src/workloads/workload-status.ts'
import { root } from './workspace.mjs'

const HEAD = '// This file is generated from the table of operations: `npm test -- scripts/api-client -u` writes it again.\n'
const KEEP = '// biome-ignore format: it is generated\n'
/** The modules that export the types which schemas name, and the unions of error codes. */
const SOURCES = [
  'dwcp/src/index',
  'dwcp/src/entries/machines',
  'dwcp/src/entries/internal-machines',
  'dwcp/src/entries/security',
  'dwcp/src/entries/consensus',
  'program/src/messages/failure',
  'control/src/specs/check-specs',
].concat(['cloud', 'control', 'federation', 'gateway'].map((folder) => `${folder}/src/errors`))
const CODES = ['Dwcp', 'Program', 'Cloud', 'Control', 'Federation', 'Gateway'].map((name) => `${name}ErrorCode`)

const keyOf = (name: string): string => (/^\w+$/.test(name) ? name : JSON.stringify(name))

/** Returns the texts of `operations.ts` and `described.ts`. */
export function clientTypes(operations: readonly OperationDescription[]): { operations: string; described: string } {
  const { checker, exported } = readSources()
  const named = new Set(['DryRun', 'JobKind', 'JobState'])

  function typeOf(schema: JsonSchema | boolean | undefined, isInput: boolean): string {
    if (typeof schema !== 'object') return 'unknown'
    const { additionalProperties, anyOf = schema.oneOf, description = '', items, properties, required = [], type = 'unknown' } = schema
    if (exported.has(description) && anyOf === undefined) {
      named.add(description)
      return `described.${description}`
    }
    const values = schema.enum ?? (schema.const === undefined ? undefined : [schema.const])
    if (values) return values.map((one) => JSON.stringify(one)).join(' | ')
    if (anyOf) return anyOf.map((one) => typeOf(one, isInput)).join(' | ')
    if (type === 'array') return `ReadonlyArray<${typeOf(Array.isArray(items) ? undefined : items, isInput)}>`
    if (type !== 'object') return [type].flat().join(' | ').replace('integer', 'number')
    const fields = Object.entries(properties ?? {}).map(([name, field]) =>
      required.includes(name)
        ? `${name}: ${typeOf(field, isInput)}`
        : `${name}?: ${typeOf(field, isInput)}${isInput ? ' | undefined' : ''}`,
    )
    return fields.length === 0
      ? `Record<string, ${typeOf(additionalProperties, isInput)}>`
      : `{ ${fields.join('; ').replaceAll('unknown | undefined', 'unknown')} }`
  }

  const rows = operations.map(({ name, summary, args, result, events, hasPreview }) => {
    const input = jsonSchemaOf(args)
    const { properties = {} } = input
    // With `dryRun: true` the result is another, so that call has a signature of its own.
    if (hasPreview) properties['dryRun'] = { const: false }
    const types = [
      `args: ${Object.keys(properties).length === 0 ? 'Record<string, never>' : typeOf(input, true)}`,
      `result: ${typeOf(jsonSchemaOf(result), false)}`,
      `event: ${events === undefined ? 'never' : typeOf(jsonSchemaOf(events), false)}`,
    ]
    return `  /** ${summary} */\n  '${name}': { ${types.join('; ')} }\n`
  })
  const namesOf = (isChosen: (one: OperationDescription) => unknown): string[] => operations.filter(isChosen).map(({ name }) => `'${name}'`)

  const declared = (name: string): ts.Type => checker.getDeclaredTypeOfSymbol(present(exported.get(name)))
  const docOf = (symbol: ts.Symbol): string => {
    const text = ts.displayPartsToString(symbol.getDocumentationComment(checker)).replaceAll(/\s+/g, ' ')
    return text === '' ? '' : `/** ${text} */`
  }
  const fieldOf = (field: ts.Symbol): string => {
    const type = checker.getTypeOfSymbol(field)
    const mayBeAbsent = type.isUnion() && type.types.some(({ flags }) => flags & ts.TypeFlags.Undefined)
    return `readonly ${keyOf(field.name)}${mayBeAbsent ? '?' : ''}: ${spell(type)}`
  }
  /** Spells a type of the SDK as it is in JSON, which has no `undefined`. */
  function spell(given: ts.Type, isDeclaration = false): string {
    if (given.flags & ts.TypeFlags.Unknown) return 'unknown'
    const type = checker.getNonNullableType(given)
    const name = isDeclaration ? undefined : [...named].find((one) => declared(one) === type)
    if (name !== undefined) return name
    if (type.flags & ts.TypeFlags.Boolean) return 'boolean'
    if (type.isUnion())
      return type.types
        .map((one) => spell(one))
        .sort()
        .join(' | ')
    if (checker.isArrayType(type)) return `ReadonlyArray<${spell(present(type.getNumberIndexType()))}>`
    if (!(type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))) return checker.typeToString(type)
    const values = type.getStringIndexType()
    return values ? `Readonly<Record<string, ${spell(values)}>>` : `{ ${type.getProperties().map(fieldOf).join('; ')} }`
  }
  const declarations = [...named].sort().map((name) => {
    const type = declared(name)
    const head = `${docOf(present(exported.get(name)))}\n${KEEP}`
    if (type.isUnion()) return `${head}export type ${name} = ${spell(type, true)}\n`
    const fields = type.getProperties().map((field) => `  ${`${docOf(field)} ${fieldOf(field)}`.trim()}\n`)
    return `${head}export interface ${name} {\n${fields.join('')}}\n`
  })
  const codes = new Set(CODES.flatMap((name) => spell(declared(name), true).split(' | ')))

  // The manual's table is the promise of which reasons there are.
  const table = /^\| code \| `details.reason` \|\n(.*?)\n\n/ms.exec(readFileSync(join(root, 'docs/reference/errors.md'), 'utf8'))?.[1]
  const quotedIn = (pattern: RegExp): string =>
    [...new Set(present(table).match(pattern))]
      .map((word) => `'${word}'`)
      .sort()
      .join(' | ')

  return {
    operations: `${HEAD}import type * as described from './described.js'

/** The arguments, the result and the events of each operation. */
${KEEP}export interface Operations {
${rows.join('')}}

/** The operations whose result with \`dryRun\` is a \`DryRun\`. */
${KEEP}export type PreviewedOperation = ${namesOf(({ hasPreview }) => hasPreview).join(' | ')}

/** The operations that only read, and so may be repeated. */
${KEEP}export const READS: readonly string[] = [${namesOf(({ isRead }) => isRead).join(', ')}]

/** The operations that are jobs, and so may be repeated with their \`key\`. */
${KEEP}export const JOBS = [${namesOf(({ isJob }) => isJob).join(', ')}] as const

/** The operations that send events. */
${KEEP}export const WITH_EVENTS: readonly string[] = [${namesOf(({ events }) => events).join(', ')}]
`,
    described: `${HEAD}
${declarations.join('\n')}
${KEEP}export const WORKLOAD_STATUSES: readonly WorkloadStatusName[] = ${JSON.stringify(WORKLOAD_STATUSES)}

/** The codes whose \`details.reason\` is one of a list. */
${KEEP}export type CodeWithReason = ${quotedIn(/(?<=`)E[A-Z_]+(?=`)/g)}

/** What \`details.reason\` of those codes can be. A node of a later version may have further reasons. */
${KEEP}export type ErrorReason = 'bad-argument' | ${quotedIn(/(?<=(?:[|,;]| or| and| says) `)[a-z-]+(?=`)/g)}

/** The codes of the errors of nodes. */
${KEEP}export type NodeErrorCode = ${[...codes].sort().join(' | ')}
`,
  }
}

/** A schema that lets anything pass may have its fields as metadata, as that of a spec has. */
function jsonSchemaOf(schema: object): JsonSchema {
  return toJsonSchema(Object(schema), { overrideAction: ({ valibotAction }) => Object(valibotAction).metadata?.jsonSchema })
}

function present<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the compiler lacks a module or a type that the client needs')
  return value
}

function readSources(): { checker: ts.TypeChecker; exported: ReadonlyMap<string, ts.Symbol> } {
  const files = SOURCES.map((one) => join(root, 'packages', `${one}.ts`))
  const { config } = ts.readConfigFile(join(root, 'tsconfig.base.json'), (file) => ts.sys.readFile(file))
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, root)
  const program = ts.createProgram(files, { ...options, types: [] })
  const checker = program.getTypeChecker()
  const symbols = files.flatMap((file) =>
    checker.getExportsOfModule(present(checker.getSymbolAtLocation(present(program.getSourceFile(file))))),
  )
  const resolved = symbols.map((one) => [one.name, one.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one] as const)
  return { checker, exported: new Map(resolved.filter(([, one]) => one.flags & ts.SymbolFlags.Type)) }
}
