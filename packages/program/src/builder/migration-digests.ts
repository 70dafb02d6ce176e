// Reads each migration in the bundle, with the functions, classes and constants of the user's files to which it refers. It refuses what
// could differ from one run to the next, and gives a digest of the rest, by which a node tells that a migration has changed.
import { createHash } from 'node:crypto'
import type { ClassMigration } from '@dwcp/interface'
import { ProgramError } from '../messages/program-error.js'
import type { Node, Syntax } from './syntax.js'

type Place = readonly [file: string | null, line: number, column: number]

/** One migration, as the runtime has found it. */
export interface ListedMigration {
  readonly number: number
  readonly up: Place
  readonly down?: Place
  readonly replaces: readonly string[]
}

const DIGEST_DIGITS = 8
/** What is no part of the meaning of a node. */
const LAYOUT = new Set(['start', 'end', 'loc', 'raw', 'shorthand'])
const WAYS_OUT = new Set(['globalThis', 'eval', 'Function'])
/** The variables that the bundler adds. */
const GENERATED = /^(__|import_|require_)/
const OPERATIONS = new Set(['TemplateLiteral', 'TemplateElement', 'UnaryExpression', 'BinaryExpression', 'Identifier', 'Literal'])

/** @throws `ERR_PROGRAM_BUILD` */
export function describeMigrations(syntax: Syntax, listed: readonly ListedMigration[]): ClassMigration[] {
  return listed.map(({ number, up, down, replaces }) => {
    if (down !== undefined) new Reading(syntax, `down of migration ${number}`).digestAt(down)
    const digests = new Reading(syntax, `migration ${number}`).digestAt(up)
    return { number, ...digests, hasDown: down !== undefined, replaces, usesOtherCode: true }
  })
}

/** The reading of one function. */
class Reading {
  readonly #syntax: Syntax
  readonly #label: string
  readonly #hash = createHash('sha256')
  /** Has the names of the variables, of which the other hash lacks the digits. */
  readonly #names = createHash('sha256')
  readonly #seen = new Set<Node>()
  /** Whether a variable is the argument of the migration, or a part that it has taken out of that. */
  #isArgument: (use: Node) => boolean = () => false

  constructor(syntax: Syntax, label: string) {
    this.#syntax = syntax
    this.#label = label
  }

  digestAt([file, line, column]: Place): Pick<ClassMigration, 'digest' | 'exactDigest'> {
    const { ancestorsOf, functionAt } = this.#syntax
    const root = file === 'program.js' ? functionAt(line, column) : undefined
    if (root === undefined || ancestorsOf(root).some(isFunction))
      throw this.#refusal(root, 'is made by another function; write it out, as in `(fields) => rename(fields, …)`')
    if (root['async'] || root['generator']) throw this.#refusal(root, 'cannot be async or a generator, since a migration does not wait')
    for (const { properties = [] } of ancestorsOf(root)) {
      const keys = properties.flatMap(({ key }: Node) => key?.value ?? [])
      const twice = keys.find((key: unknown, at: number) => keys.indexOf(key) !== at)
      if (twice !== undefined) throw this.#refusal(root, `is in a list that has the number ${twice} twice`)
    }
    const [first] = root['params']
    const names = (first?.properties?.map((one: Node) => one['value']?.left ?? one['value']) ?? [first]).map((one?: Node) => one?.['name'])
    this.#isArgument = (use) => use.type === 'Identifier' && names.includes(use['name']) && ancestorsOf(use).includes(root)
    this.#read([root['params'], root['body']], false)
    const digest = this.#hash.digest('hex').slice(0, DIGEST_DIGITS)
    return { digest, exactDigest: this.#names.update(digest).digest('hex').slice(0, DIGEST_DIGITS) }
  }

  /** @param hasThis - Whether `this` is an instance here. Elsewhere it is a class or a list, whose properties can change. */
  #read(value: unknown, hasThis: boolean): void {
    if (typeof value !== 'object' || value === null || value instanceof RegExp)
      return void this.#hash.update(`${typeof value} ${String(value)};`)
    const node: Node = Object(value)
    if (node.type === 'ThisExpression' && !hasThis) throw this.#refusal(node, 'uses `this`; it gets the fields as its argument')
    if ((node.type === 'AssignmentExpression' || node.type === 'UpdateExpression') && this.#isArgument(node['left'] ?? node['argument']))
      throw this.#refusal(node, 'assigns to its argument, which changes no field; write `fields.name = …`')
    if (node.type === 'Identifier' && this.#syntax.isVariable(node)) return this.#readVariable(node)
    const isMember = node.type === 'FunctionExpression' || node.type === 'FunctionDeclaration' || node.type === 'ClassBody'
    this.#hash.update('(')
    for (const [key, child] of Object.entries(node)) if (!LAYOUT.has(key)) this.#read(child, hasThis || isMember)
    this.#hash.update(')')
  }

  #readVariable(use: Node): void {
    const { ancestorsOf, declarations, originalNameOf } = this.#syntax
    // The bundler tells variables of one name apart by numbers, which depend on the rest of the program.
    const name = String(use['name']).replace(/^_|\d+$/g, '')
    const { value, origin, isAssigned } = declarations.get(use['name']) ?? {}
    this.#hash.update(`${name};`)
    this.#names.update(`${GENERATED.test(use['name']) ? name : (originalNameOf(use) ?? use['name'])};`)
    if (origin === 'runtime' ? name !== 'Feed' : WAYS_OUT.has(use['name']))
      throw this.#refusal(use, `uses ${name}, and a migration has only the stored fields`)
    if (origin !== 'user') return
    const [parent] = ancestorsOf(use)
    const member = parent?.['object'] === use ? parent?.['property'].name : undefined
    const changing = (what: string): Error =>
      this.#refusal(use, `uses ${what}, which can change while the program runs; give the migration a copy of its own`)
    if (value === undefined || isAssigned) throw changing(name)
    if (isClass(value)) {
      if (parent?.['operator'] === 'instanceof' || member === 'prototype') return
      if (parent?.['object'] !== use) return this.#readClass(value)
      const method = value['body'].body.find((one: Node) => one['static'] && one['kind'] === 'method' && one['key'].name === member)
      if (method === undefined) throw changing(`${name}.${member ?? '…'}`)
      return this.#once(method, [method.value.params, method.value.body], false)
    }
    if (isFunction(value) ? member !== undefined && member !== 'call' && member !== 'apply' : !isConstant(value))
      throw changing(isFunction(value) ? `${name}.${member}` : name)
    this.#once(value, isFunction(value) ? [value['params'], value['body']] : value, value.type !== 'ArrowFunctionExpression')
  }

  /** Only what `new` runs counts, so that the methods of a class can change. */
  #readClass(value: Node): void {
    const members: Node[] = value['body'].body
    const made = members.filter((one) => one['kind'] === 'constructor' || (one.type === 'PropertyDefinition' && !one['static']))
    this.#once(value, [value['superClass'], made], true)
  }

  #once(node: Node, parts: unknown, hasThis: boolean): void {
    if (this.#seen.has(node)) return
    this.#seen.add(node)
    this.#read(parts, hasThis)
  }

  #refusal(node: Node | undefined, what: string): Error {
    return new ProgramError('ERR_PROGRAM_BUILD', `${node === undefined ? '' : `${this.#syntax.placeOf(node)}: `}${this.#label} ${what}`)
  }
}

const isFunction = ({ type }: Node): boolean => type.includes('Function')
const isClass = ({ type }: Node): boolean => type === 'ClassExpression' || type === 'ClassDeclaration'

/** Whether an expression gives a value that has no state. A regular expression with the flag g or y has its `lastIndex`. */
function isConstant(node: Node): boolean {
  if (!OPERATIONS.has(node.type) || /[gy]/.test(node['regex']?.flags ?? '')) return false
  return [node['left'], node['right'], node['argument'], ...(node['expressions'] ?? [])].every((part) => !part || isConstant(part))
}
