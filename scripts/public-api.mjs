// Reads what the published packages export from the declarations that they have built.
import { join, relative } from 'node:path'
import ts from 'typescript'
import { publishable, root, typedEntries } from './workspace.mjs'

/** Returns each entry that an application can import, with its declaration file and its exported names. */
export function publicApi() {
  const entries = publishable().flatMap(typedEntries)
  const options = { module: ts.ModuleKind.NodeNext, types: ['node'], typeRoots: [join(root, 'node_modules', '@types')] }
  const program = ts.createProgram({ rootNames: entries.map(({ file }) => file), options })
  const checker = program.getTypeChecker()
  return entries.map(({ specifier, file }) => {
    const source = program.getSourceFile(file)
    if (source === undefined) throw new Error(`${relative(root, file)} is not there: build first (npm run build)`)
    const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(source))
    return { specifier, file, names: exported.map((symbol) => describe(checker, symbol)) }
  })
}

function describe(checker, symbol) {
  const declared = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
  return {
    name: symbol.name,
    isDocumented: declared.getDocumentationComment(checker).length > 0,
    // A name may be deprecated in one entry only. A function is deprecated if all of its overloads are.
    isDeprecated: [symbol, declared].some(({ declarations }) => declarations?.every((one) => ts.getJSDocDeprecatedTag(one))),
  }
}
