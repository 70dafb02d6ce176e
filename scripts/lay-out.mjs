// Lays out the published packages as one. In dist/node_modules they find one another as if each had been installed. dist/ has the entries
// of the facade, since `exports` may not lead into a folder named node_modules.
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { publishable, root } from './workspace.mjs'

const FACADE = '@dwcp/core'
/** The packages above the facade. `@dwcp/gateway/client` becomes `dwcp/gateway/client`. */
const ABOVE = ['@dwcp/control', '@dwcp/federation', '@dwcp/gateway', '@dwcp/telemetry']
const PARTS = ['package.json', 'dist', 'build/Release/dwcp_native.node']
const folder = join(root, 'dist')

/** Copies the built files of each published package, and writes the entries of the facade. */
export function layOut() {
  rmSync(folder, { recursive: true, force: true })
  const packages = publishable()
  for (const { directory, name } of packages) {
    for (const part of PARTS.filter((one) => existsSync(join(directory, one))))
      cpSync(join(directory, part), join(folder, 'node_modules', name, part), { recursive: true })
  }
  for (const { name, manifest } of packages.filter((one) => [FACADE, ...ABOVE].includes(one.name))) {
    for (const key of Object.keys(manifest.exports).filter((one) => !one.endsWith('.json'))) writeEntry(name + key.slice(1))
  }
}

/** @param {string} specifier of the entry in its own package */
function writeEntry(specifier) {
  const file = join(folder, specifier.replace(/^@dwcp\/(core\/?)?/, '') || 'index')
  mkdirSync(dirname(file), { recursive: true })
  for (const suffix of ['js', 'd.ts', 'd.cts']) writeFileSync(`${file}.${suffix}`, `export * from '${specifier}'\n`)
  writeFileSync(`${file}.cjs`, `module.exports = require('${specifier}')\n`)
}
