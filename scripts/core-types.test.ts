// Users install only @dwcp/core, so a type that it does not export is one that they cannot name.
import { readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import ts from 'typescript'
import { expect, test } from 'vitest'

const packages = join(import.meta.dirname, '..', 'packages')
const core = join(packages, 'dwcp')

/** These appear in signatures, but are seams for tests, insides of classes, or the addon's. */
const INTERNAL = /^(Disk of |Engine of acp|Signalled of acp|Journal(Entry|Head) of amst|\w+ of native-rdma)/

test('@dwcp/core exports each type that its signatures use', { timeout: 120_000 }, () => {
  const { exports }: { exports: Record<string, unknown> } = JSON.parse(readFileSync(join(core, 'package.json'), 'utf8'))
  const entries = Object.keys(exports)
    .filter((name) => !name.endsWith('.json') && !name.startsWith('./internal'))
    .map((name) => join(core, 'src', `${name === '.' ? 'index' : join('entries', name)}.ts`))
  const { config } = ts.readConfigFile(join(core, '..', '..', 'tsconfig.base.json'), (file) => ts.sys.readFile(file))
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, core)
  const program = ts.createProgram(entries, { ...options, noLib: true, types: [] })
  const checker = program.getTypeChecker()
  const resolved = (symbol: ts.Symbol): ts.Symbol => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)
  const exportsOf = (file: ts.SourceFile | undefined): ts.Symbol[] => {
    const module = file && checker.getSymbolAtLocation(file)
    return module === undefined ? [] : checker.getExportsOfModule(module).map(resolved)
  }
  const exported = new Set(entries.flatMap((entry) => exportsOf(program.getSourceFile(entry))))
  expect(exported.size).toBeGreaterThan(100)

  const missing = new Set<string>()
  const reached = new Set(exported)
  const visit = (node: ts.Node): void => {
    if (isHidden(node)) return
    const name = ts.isTypeReferenceNode(node) ? node.typeName : ts.isExpressionWithTypeArguments(node) ? node.expression : undefined
    const found = name && checker.getSymbolAtLocation(name)
    const symbol = found && resolved(found)
    const file = relative(packages, symbol?.declarations?.[0]?.getSourceFile().fileName ?? '')
    if (symbol !== undefined && /^[\w-]+\/src\//.test(file) && !(symbol.flags & ts.SymbolFlags.TypeParameter)) {
      const described = `${symbol.name} of ${file}`
      if (INTERNAL.test(described)) return
      reached.add(symbol)
      if (!exported.has(symbol) && !isIngredient(node)) missing.add(described)
    }
    ts.forEachChild(node, visit)
  }
  for (const symbol of reached) for (const declaration of symbol.declarations ?? []) visit(declaration)
  expect([...missing].sort()).toEqual([])
})

/** Bodies, initial values and private members are no part of a signature. */
function isHidden(node: ts.Node): boolean {
  if (ts.isBlock(node) || (ts.isClassElement(node) && node.name !== undefined && ts.isPrivateIdentifier(node.name))) return true
  return node.parent !== undefined && 'initializer' in node.parent && node.parent.initializer === node
}

/** A type that another one extends, or is a union of, is named through that one. */
function isIngredient(node: ts.Node): boolean {
  const owner = ts.findAncestor(node.parent, (each) => !ts.isTypeNode(each) || ts.isTypeLiteralNode(each) || ts.isFunctionTypeNode(each))
  return owner !== undefined && (ts.isHeritageClause(owner) || ts.isTypeAliasDeclaration(owner))
}
