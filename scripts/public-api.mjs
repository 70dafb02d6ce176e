// Reads from the sources what the published packages export, and decides which of those names are for users.
import { join } from 'node:path'
import ts from 'typescript'
import { publishable, root, typedEntries } from './workspace.mjs'

const OWN_SOURCE = /\/packages\/[\w-]+\/src\//

/**
 * Returns each entry of a published package with its exported names. A name `isReached` if it is in `shown` and in an entry for users, or
 * if the signature of a reached name uses it.
 *
 * @param {ReadonlySet<string>} [shown]
 */
export function publicApi(shown = new Set()) {
  const entries = publishable().flatMap(typedEntries)
  const { config } = ts.readConfigFile(join(root, 'tsconfig.base.json'), (file) => ts.sys.readFile(file))
  const options = { ...ts.parseJsonConfigFileContent({ ...config, files: [] }, ts.sys, root).options, noLib: true, types: [] }
  const program = ts.createProgram({ rootNames: entries.map(({ source }) => source), options })
  const checker = program.getTypeChecker()
  const exportsOf = ({ source }) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(source)))
  const roots = entries.flatMap((entry) => (entry.isInternal ? [] : exportsOf(entry))).filter(({ name }) => shown.has(name))
  const reached = reachedFrom(checker, roots)
  const describe = (symbol) => ({
    name: symbol.name,
    hasComment: declared(checker, symbol).getDocumentationComment(checker).length > 0,
    isReached: reached.has(declared(checker, symbol)),
  })
  return entries.map((entry) => ({ ...entry, names: exportsOf(entry).map(describe) }))
}

const declared = (checker, symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)

function reachedFrom(checker, roots) {
  const reached = new Set(roots.map((symbol) => declared(checker, symbol)))
  const visit = (node) => {
    if (isHidden(node)) return
    const name = ts.isTypeReferenceNode(node) ? node.typeName : ts.isExpressionWithTypeArguments(node) ? node.expression : undefined
    const symbol = name && checker.getSymbolAtLocation(name)
    if (symbol) reached.add(declared(checker, symbol))
    ts.forEachChild(node, visit)
  }
  for (const { declarations = [] } of reached)
    for (const declaration of declarations) if (OWN_SOURCE.test(declaration.getSourceFile().fileName)) visit(declaration)
  return reached
}

/** Bodies, private members and initial values other than functions are no part of a signature. */
function isHidden(node) {
  if (ts.isClassElement(node) && node.name !== undefined && ts.isPrivateIdentifier(node.name)) return true
  return node.parent.body === node || (node.parent.initializer === node && !ts.isArrowFunction(node))
}
