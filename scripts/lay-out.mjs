// Lays out the published packages as one. In dist/node_modules they find one another as if each had been installed. dist/ has the entries
// of the facade, since `exports` may not lead into a folder named node_modules. An application imports the other packages by their own
// names: the root's package.json has them as optional dependencies, so npm links them beside the facade.
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { publishable, removeSourceMaps, root, typedEntries } from './workspace.mjs'

const FACADE = '@dwcp/core'
const PARTS = ['dist', 'build/Release/dwcp_native.node']
const folder = join(root, 'dist')

/** Copies the built files of each published package, and writes the entries of the facade. */
export function layOut() {
  rmSync(folder, { recursive: true, force: true })
  for (const one of publishable()) {
    const target = join(folder, 'node_modules', one.name)
    mkdirSync(target, { recursive: true })
    // npm would install the dependencies of a package that it links, and run its scripts.
    const { name, version, license, type, sideEffects, exports, main, types } = one.manifest
    writeFileSync(join(target, 'package.json'), JSON.stringify({ name, version, license, type, sideEffects, exports, main, types }))
    for (const part of PARTS.filter((path) => existsSync(join(one.directory, path))))
      cpSync(join(one.directory, part), join(target, part), { recursive: true })
    removeSourceMaps(target)
    if (name !== FACADE) continue
    for (const { specifier } of typedEntries(one)) writeEntry(specifier)
    for (const file of ['globals.d.ts', 'globals.d.cts']) cpSync(join(one.directory, 'dist', file), join(folder, file))
  }
}

/** @param {string} specifier of an entry of the facade */
function writeEntry(specifier) {
  const file = join(folder, specifier.slice(FACADE.length) || 'index')
  mkdirSync(dirname(file), { recursive: true })
  for (const suffix of ['js', 'd.ts', 'd.cts']) writeFileSync(`${file}.${suffix}`, `export * from '${specifier}'\n`)
  writeFileSync(`${file}.cjs`, `module.exports = require('${specifier}')\n`)
}
