// Rewrites a bundle so that all simulated threads share its code, while each has its own data. V8 then optimises each function once for
// all nodes and all seeds. With a copy of the classes for each thread, it sees ever new types and never gets fast.
import { transformSync } from 'esbuild'
import ts from 'typescript'
import { OWN_GLOBALS, PURE_MODULES } from '../system/pure.js'

/** The array with the top-level variables of the thread that runs. */
const SLOTS = '__slots'
/** The classes of JavaScript that a shared class may extend. */
const PURE_BASES = /^(\w*Error|Array|Map|Set|EventTarget|Event)$/

/**
 * Returns the text of a function that takes `require` for the pure built-ins, and returns a `Program`. A top-level function, class or
 * constant is shared only if nothing assigns to it or to a member of it. All else is evaluated again in each thread.
 *
 * @param bundle - One ES module as esbuild writes it, which imports only built-ins and exports nothing.
 * @param isShared - With false each thread has all of it for itself, which shows that sharing changes nothing.
 */
export function shareCode(bundle: string, isShared: boolean): string {
  const source = ts.createSourceFile('bundle.js', bundle, ts.ScriptTarget.Latest, false, ts.ScriptKind.JS)
  const split = new Split(source, isShared)
  const rest = split.statements(source.statements)
  const own = [...OWN_GLOBALS, ...split.declared].filter((name) => !split.shared.has(name))
  const text = `export default function (__pure) {
    let ${SLOTS}
    ${[...split.shared.values()].join('\n')}
    return {
      enter(slots) { ${SLOTS} = slots },
      slotCount: ${own.length},
      boot(__globals) {
        ${OWN_GLOBALS.map((name) => `${name} = __globals.${name}`).join(';\n')};
        ${[...split.hoisted, rest].join('\n')}
      },
    }
  }`
  // esbuild knows the scopes, and replaces only the names that nothing declares any more.
  const define = Object.fromEntries(own.map((name, index) => [name, `__own.$${index}`]))
  const { code } = transformSync(text, { define: { ...define, 'Math.random': `__own.$${own.indexOf('__random')}` }, target: 'node26' })
  return `'use strict';(${code.replace('export default ', '').replaceAll(/\b__own\.\$(\d+)/g, `${SLOTS}[$1]`)})`
}

class Split {
  /** The declaration of each name that is shared. */
  readonly shared = new Map<string, string>()
  readonly declared = new Set<string>()
  /** What a thread evaluates first, since JavaScript hoists it: imports and functions. */
  readonly hoisted: string[] = []
  readonly #source: ts.SourceFile
  readonly #isShared: boolean
  readonly #writes = new Map<string, number>()
  readonly #imported = new Map<string, string>()

  constructor(source: ts.SourceFile, isShared: boolean) {
    this.#source = source
    this.#isShared = isShared
    this.#countWrites(source)
  }

  /** Returns what is left of the statements for each thread to evaluate. */
  statements(list: readonly ts.Statement[]): string {
    return list.map((statement) => this.#statement(statement)).join('\n')
  }

  #statement(node: ts.Statement): string {
    if (ts.isVariableStatement(node)) return node.declarationList.declarations.map((one) => this.#variable(one)).join('\n')
    if (ts.isImportDeclaration(node)) this.#import(node)
    else if (ts.isFunctionDeclaration(node) && node.name) this.#function(node, node.name.text)
    else if (ts.isExpressionStatement(node) && isAssignment(node.expression) && ts.isIdentifier(node.expression.left))
      return this.#define(node.expression.left.text, node.expression.right)
    else return this.#text(node)
    return ''
  }

  #variable({ name, initializer }: ts.VariableDeclaration): string {
    for (const each of namesIn(name)) this.declared.add(each)
    if (initializer === undefined) return ''
    if (!ts.isIdentifier(name)) return `(${this.#text(name)} = ${this.#text(initializer)});`
    // esbuild wraps a module that is loaded late as `__esm({ "path"() { … } })`, and declares its variables outside.
    const [wrapped] = ts.isCallExpression(initializer) && this.#text(initializer.expression) === '__esm' ? initializer.arguments : []
    const [method] = wrapped && ts.isObjectLiteralExpression(wrapped) ? wrapped.properties : []
    if (!method || !ts.isMethodDeclaration(method) || !method.body) return this.#define(name.text, initializer)
    const head = this.#source.text.slice(method.pos, method.body.pos)
    return `${name.text} = __esm({${head} {\n${this.statements(method.body.statements)}\n}});`
  }

  #define(name: string, value: ts.Expression): string {
    if (!this.#isShared || this.#writes.get(name) !== 1 || !this.#isStateless(value)) return `${name} = ${this.#text(value)};`
    this.shared.set(name, `const ${name} = ${this.#text(value)};`)
    return ''
  }

  #function(node: ts.FunctionDeclaration, name: string): void {
    this.declared.add(name)
    if (this.#isShared && !this.#writes.has(name)) this.shared.set(name, this.#text(node))
    else this.hoisted.push(`${name} = ${this.#text(node).replace(`${name}(`, '(')};`)
  }

  #import({ importClause, moduleSpecifier }: ts.ImportDeclaration): void {
    const from = this.#text(moduleSpecifier).slice(1, -1).replace('node:', '')
    const bind = (name: string, member: string): void => {
      const key = `("${from}")${member}`
      const first = this.#imported.get(key)
      this.declared.add(name)
      this.#imported.set(key, first ?? name)
      if (PURE_MODULES.includes(from)) this.shared.set(name, `const ${name} = __pure${key};`)
      else this.hoisted.push(`${name} = ${first ?? `require${key}`};`)
    }
    const { name, namedBindings: bindings } = importClause ?? {}
    if (name) bind(name.text, '')
    if (bindings && ts.isNamespaceImport(bindings)) bind(bindings.name.text, '')
    else for (const one of bindings?.elements ?? []) bind(one.name.text, `.${(one.propertyName ?? one.name).text}`)
  }

  #isStateless(node: ts.Expression): boolean {
    if (ts.isArrowFunction(node) || ts.isFunctionExpression(node) || ts.isNumericLiteral(node) || ts.isStringLiteralLike(node)) return true
    if (ts.isIdentifier(node)) return this.shared.has(node.text) || (PURE_BASES.test(node.text) && !this.declared.has(node.text))
    if (ts.isParenthesizedExpression(node)) return this.#isStateless(node.expression)
    if (ts.isBinaryExpression(node)) return !isAssignment(node) && this.#isStateless(node.left) && this.#isStateless(node.right)
    if (!ts.isClassExpression(node)) return false
    const isPlain = (member: ts.ClassElement): boolean => {
      const isStatic = ts.isPropertyDeclaration(member) && member.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.StaticKeyword)
      const key = member.name && ts.isComputedPropertyName(member.name) ? this.#text(member.name.expression) : 'Symbol.'
      return !isStatic && !ts.isClassStaticBlockDeclaration(member) && key.startsWith('Symbol.')
    }
    const base = node.heritageClauses?.[0]?.types[0]?.expression
    return node.members.every(isPlain) && (base === undefined || this.#isStateless(base))
  }

  /** Counts by name and ignores scopes, so at worst too little is shared. Whoever has the prototype may change it. */
  #countWrites(node: ts.Node): void {
    const count = (target: ts.Node): void => {
      if (ts.isIdentifier(target)) this.#writes.set(target.text, (this.#writes.get(target.text) ?? 0) + 1)
      else if (ts.isPropertyAccessExpression(target) || ts.isElementAccessExpression(target)) count(target.expression)
      else ts.forEachChild(target, count)
    }
    const isStep = (ts.isPrefixUnaryExpression(node) || ts.isPostfixUnaryExpression(node)) && STEPS.includes(node.operator)
    if (isStep) count(node.operand)
    else if (isAssignment(node, ts.SyntaxKind.LastAssignment)) count(node.left)
    else if (ts.isVariableDeclaration(node) && node.initializer) count(node.name)
    else if (ts.isPropertyAccessExpression(node) && node.name.text === 'prototype') count(node.expression)
    ts.forEachChild(node, (child) => this.#countWrites(child))
  }

  #text(node: ts.Node): string {
    return node.getText(this.#source)
  }
}

const STEPS: readonly ts.SyntaxKind[] = [ts.SyntaxKind.PlusPlusToken, ts.SyntaxKind.MinusMinusToken]

/** @param last - The last operator that counts, so that `+=` and its like can be included. */
const isAssignment = (
  node: ts.Node,
  last: ts.SyntaxKind = ts.SyntaxKind.EqualsToken,
): node is ts.AssignmentExpression<ts.AssignmentOperatorToken> =>
  ts.isBinaryExpression(node) && node.operatorToken.kind >= ts.SyntaxKind.FirstAssignment && node.operatorToken.kind <= last

const namesIn = (name: ts.BindingName): readonly string[] =>
  ts.isIdentifier(name) ? [name.text] : name.elements.flatMap((one) => (ts.isBindingElement(one) ? namesIn(one.name) : []))
