// Makes the bill of materials of a release in the format CycloneDX. pnpm lists what is installed with the command, which needs all other
// packages. The libraries that our builds copy into their own files are added here.
import { join } from 'node:path'
import { capture, publishable, readJson } from '../workspace.mjs'

/** What the engine is compiled from. Its package does not tell the versions. */
const ENGINE_PARTS = { 'QuickJS-NG': 'MIT', Ada: 'MIT', 'Mbed TLS': 'Apache-2.0', 'wasi-libc': 'Apache-2.0 AND MIT' }

export function billOfMaterials() {
  const bill = JSON.parse(capture('pnpm', ['sbom', '--sbom-format=cyclonedx', '--sbom-spec-version=1.6', '--prod', '--filter=@dwcp/cli']))
  for (const { directory, manifest } of publishable()) {
    const needs = bill.dependencies.find(({ ref }) => ref === addressOf(manifest))
    if (needs === undefined) throw new Error(`the bill of materials lacks ${manifest.name}, because @dwcp/cli does not depend on it`)
    for (const name of manifest.inlinedDependencies ?? []) {
      const component = componentOf(readJson(join(directory, 'node_modules', name, 'package.json')))
      if (!bill.components.some(({ purl }) => purl === component.purl)) bill.components.push(component)
      needs.dependsOn.push(component.purl)
    }
  }
  return bill
}

function componentOf(manifest) {
  const { name, version, license } = manifest
  const purl = addressOf(manifest)
  const parts = name === 'quickjs-wasi' ? Object.entries(ENGINE_PARTS).map(([part, terms]) => library(part, terms)) : undefined
  return { ...library(name, license), version, purl, 'bom-ref': purl, components: parts }
}

function library(name, license) {
  return { type: 'library', name, licenses: [{ expression: license }] }
}

function addressOf({ name, version }) {
  return `pkg:npm/${name.replace('@', '%40')}@${version}`
}
