// Hashes all of a build that can run while an upgrade carries an object into it. Two builds with one digest do the same to any object, so
// a sleeper needs only the later. That is the whole bundle, without the bodies of those methods of the main class that nothing can reach.
import { createHash } from 'node:crypto'
import type { Node, Syntax } from './syntax.js'

/** The engine, the runtime or an upgrade calls these without their being named. */
const IMPLICIT = ['upgraded', 'then', 'toJSON', ...Object.getOwnPropertyNames(Object.prototype)]
/** These lead from an object or a class to all its methods. */
const REFLECTIVE = new Set(['prototype', ...Object.getOwnPropertyNames(Object.prototype)])
/** What begins work that goes on after a constructor. An object that was awake has done that once for each release. */
const BEGINS_WORK = /^(setTimeout|setInterval|schedule|fetch|program|effects)\d*$/

/** The class that is exported as default. */
interface Main {
  readonly node: Node
  /** The variables that hold it, and the one that holds the exports. */
  readonly names: ReadonlySet<string>
  /** The statements and the expressions that only export it. */
  readonly exporting: ReadonlySet<Node>
}

/**
 * @param mainFile - The bundler makes names from it, and it may change with each release.
 * @param runtime - All else that the module is made of.
 * @returns undefined if that code may begin a timer, a schedule or an effect.
 */
export function entryDigestOf(
  code: string,
  syntax: Syntax,
  mainFile: string,
  runtime: readonly (string | Uint8Array)[],
): string | undefined {
  const hash = createHash('sha256')
  for (const part of runtime) hash.update(part).update('\0')
  const main = mainOf(syntax)
  const unreached = main && unreachedMethods(syntax, main)
  const mayRun = (node: Node): boolean =>
    !syntax.ancestorsOf(node).some((one) => one['init']?.object?.name === '$dwcp' || unreached?.includes(one))
  if (syntax.nodes.some((node) => BEGINS_WORK.test(node['name'] ?? '') && mayRun(node))) return undefined
  if (main === undefined || unreached === undefined) return hash.update(code).digest('hex').slice(0, 32)
  const generated = (node: Node): boolean =>
    node.type === 'Identifier' && main.names.has(node['name']) && /_(default|exports)$/.test(node['name']) && syntax.isVariable(node)
  const cuts = [...unreached.map((method): Node => method['value']), ...syntax.nodes.filter(generated)]
  let text = ''
  let at = 0
  for (const { start, end, name = '' } of cuts.toSorted((one, other) => one['start'] - other['start'])) {
    if (start >= at) text += `${code.slice(at, start)}\0${name.slice(name.lastIndexOf('_'))}`
    at = Math.max(at, end)
  }
  const lines = (text + code.slice(at)).split('\n').filter((line) => line !== `  // ${mainFile}`)
  return hash.update(lines.join('\n')).digest('hex').slice(0, 32)
}

function mainOf({ ancestorsOf, declarations, nodes }: Syntax): Main | undefined {
  const serving = nodes.findLast(({ callee }) => callee?.object?.name === '$dwcp' && callee.property.name === 'serve')
  const exports: string | undefined = serving?.['arguments'][0]?.name
  const listing = nodes.find((one) => one['callee']?.name?.startsWith('__export') && one['arguments'][0]?.name === exports)
  if (serving === undefined || exports === undefined || listing === undefined) return undefined
  const names = new Set([exports])
  const exporting = new Set([serving, listing])
  let node: Node | undefined = listing['arguments'][1].properties.find(({ key }: Node) => key.name === 'default')?.value.body
  while (node?.type === 'Identifier' && !names.has(node['name']) && declarations.get(node['name'])?.isAssigned === false) {
    names.add(node['name'])
    exporting.add(node)
    node = declarations.get(node['name'])?.value
  }
  if (node === undefined || !node.type.startsWith('Class') || node['superClass'] || ancestorsOf(node).length > 2) return undefined
  if (node['id']) names.add(node['id'].name)
  return { node, names, exporting }
}

/** A method counts as reached if any code that may run has its name. @returns undefined if code could reach one without naming it. */
function unreachedMethods(syntax: Syntax, main: Main): Node[] | undefined {
  const members: Node[] = main.node['body'].body
  const methods = members.filter((one) => one['kind'] === 'method' && !one['computed'])
  const methodNames = new Set(methods.map(({ key }) => nameIn(key)))
  const unreached = new Map(methods.filter((one) => !one['static']).map((one): [Node, Node[]] => [one, []]))
  const open: Node[] = []
  for (const node of syntax.nodes) {
    const method = node['start'] > main.node['start'] ? syntax.ancestorsOf(node).find((one) => unreached.has(one)) : undefined
    ;((method && unreached.get(method)) ?? open).push(node)
  }
  const reach = (name: string | undefined): void => {
    if (!methodNames.has(name)) return
    for (const [method, nodes] of unreached) if (nameIn(method['key']) === name && unreached.delete(method)) open.push(...nodes)
  }
  for (const name of IMPLICIT) reach(name)
  for (const node of open) {
    if (givesAccess(node, syntax, main, methodNames)) return undefined
    reach(nameIn(node))
  }
  return [...unreached.keys()]
}

const nameIn = ({ name, type, value }: Node): string | undefined =>
  type === 'Literal' ? String(value) : type === 'TemplateElement' ? value.cooked : name

/** Whether a node may hand the object or its class to other code, or calls a method by a computed name. */
function givesAccess(node: Node, { ancestorsOf, isVariable }: Syntax, main: Main, methods: ReadonlySet<unknown>): boolean {
  const called: Node | undefined = node['callee'] ?? node['tag']
  if (node['name'] === 'eval' || (called?.['computed'] === true && called['property'].type !== 'Literal')) return true
  const isSelf = node.type === 'ThisExpression' || node.type === 'Super' || node.type === 'MetaProperty'
  if (!isSelf && !(node.type === 'Identifier' && main.names.has(node['name']) && isVariable(node))) return false
  const ancestors = ancestorsOf(node)
  const [parent, outer] = ancestors
  if (isSelf ? !ancestors.includes(main.node) : parent?.['id'] === node || [node, ...ancestors].some((one) => main.exporting.has(one)))
    return false
  if (parent?.['object'] !== node || parent['computed'] || REFLECTIVE.has(parent['property'].name)) return true
  // Any other function that is called as a member gets the object too.
  const isMethod = methods.has(parent['property'].name)
  return (outer?.['callee'] ?? outer?.['tag']) === parent ? !isMethod : isMethod && outer?.['left'] === parent
}
