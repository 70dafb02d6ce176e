// The syntax tree of a bundle. The bundler has given each variable of the top level a name that no inner variable has.
import { originalPositionFor, TraceMap, traceSegment } from '@jridgewell/trace-mapping'

/** A node of ESTree. */
// oxlint-disable-next-line typescript/no-explicit-any -- One walk serves all kinds of nodes.
export type Node = { readonly type: string } & Readonly<Record<string, any>>

/** A variable of the top level. */
interface Declaration {
  /** Its function, its class or its initial value. */
  readonly value: Node | undefined
  readonly origin: 'user' | 'library' | 'runtime'
  /** Whether any code gives it another value. */
  readonly isAssigned: boolean
}

export interface Syntax {
  readonly declarations: ReadonlyMap<string, Declaration>
  readonly nodes: readonly Node[]
  /** The nodes around one, from the nearest up to a statement of the top level. */
  ancestorsOf(this: void, node: Node): Node[]
  /** The function that the engine knows by this place. Both count from 1. */
  functionAt(this: void, line: number, column: number): Node | undefined
  /** Whether an identifier names a variable, and no property. */
  isVariable(this: void, node: Node): boolean
  /** What the source calls a variable that the bundler has renamed. */
  originalNameOf(this: void, node: Node): string | null
  /** The file, the line and the column in the source. */
  placeOf(this: void, node: Node): string
}

const PATTERNS = new Set(['ObjectPattern', 'ArrayPattern', 'RestElement', 'AssignmentPattern', 'Property'])
const ASSIGNMENTS = new Set(['AssignmentExpression', 'UpdateExpression', 'ForInStatement', 'ForOfStatement'])

export async function readSyntax(code: string, sourceMap: string): Promise<Syntax> {
  const { parse } = await import('acorn')
  const map = new TraceMap(sourceMap)
  const program: Node = parse(code, { ecmaVersion: 'latest', locations: true })
  // The bundle is one function that is called at once.
  const nodes: Node[] = [...program['body'].at(-1).expression.callee.body.body]
  const parents = new Map<Node, Node>()
  for (const node of nodes)
    for (const child of Object.values(node).flat())
      if (typeof child?.type === 'string' && !parents.has(child) && parents.set(child, node)) nodes.push(child)

  const ancestorsOf = (node: Node): Node[] => {
    const all: Node[] = []
    for (let parent = parents.get(node); parent !== undefined; parent = parents.get(parent)) all.push(parent)
    return all
  }
  const isVariable = (node: Node): boolean => {
    const { computed, key, label, property, value } = parents.get(node) ?? node
    return computed === true || value === node || (key !== node && property !== node && label !== node)
  }
  /** The declaration or the assignment that gives a variable a value at this place. */
  const writerOf = (node: Node): Node | undefined => {
    const parent = parents.get(node)
    if (parent === undefined || parent['right'] === node) return undefined
    if (PATTERNS.has(parent.type)) return writerOf(parent)
    return parent['id'] === node || (ASSIGNMENTS.has(parent.type) && (parent['left'] ?? parent['argument']) === node) ? parent : undefined
  }
  const originOf = (node: Node): Declaration['origin'] => {
    const { source } = originalPositionFor(map, node['loc'].start)
    if (source?.startsWith('dwcp:')) return 'runtime'
    return source === null || source.includes('node_modules/') || node['name'].startsWith('import_') ? 'library' : 'user'
  }

  const written = nodes.flatMap((node) => {
    const writer = node.type === 'Identifier' && isVariable(node) ? writerOf(node) : undefined
    return writer === undefined ? [] : [{ node, writer }]
  })
  const assigned = new Set(written.filter(({ writer }) => ASSIGNMENTS.has(writer.type)).map(({ node }) => node['name']))
  const declarations = new Map<string, Declaration>()
  for (const { node, writer } of written) {
    // A class that refers to itself has a second name.
    if (ASSIGNMENTS.has(writer.type) || ancestorsOf(writer).some(({ type }) => /Function|Block|^For/.test(type))) continue
    const value = writer.type !== 'VariableDeclarator' ? writer : writer['id'] === node ? (writer['init'] ?? undefined) : undefined
    if (writer.type !== 'FunctionExpression')
      declarations.set(node['name'], { value, origin: originOf(node), isAssigned: assigned.has(node['name']) })
  }

  const functions = nodes.filter(({ type }) => type.includes('Function'))
  return {
    declarations,
    nodes,
    ancestorsOf,
    isVariable,
    functionAt(line, column) {
      // The engine names the start of a method, and the tree that of its parameters.
      const later = functions.filter(({ loc: { start } }) => start.line === line && start.column >= column - 1)
      return later.toSorted((one, other) => one['start'] - other['start'])[0]
    },
    originalNameOf({ loc: { start } }) {
      const [column, , , , name] = traceSegment(map, start.line - 1, start.column) ?? []
      return column === start.column && name !== undefined ? (map.names[name] ?? null) : null
    },
    placeOf(node) {
      const { source, line, column } = originalPositionFor(map, node['loc'].start)
      return `${decodeURIComponent(source ?? 'program.js')}:${line}:${(column ?? 0) + 1}`
    },
  }
}
