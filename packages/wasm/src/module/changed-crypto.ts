import * as v from 'valibot'
import { customSection, moduleTraits } from './class-module.js'

const Described = v.pipe(v.string(), v.parseJson(), v.object({ subtle: v.array(v.string()) }))

/** The options of `crypto.subtle` that a class names and that 3.2.0 has ignored. That version and older ones write no such list. */
function optionsOf(module: Uint8Array): readonly string[] | undefined {
  const read = v.safeParse(Described, new TextDecoder().decode(customSection(module, 'dwcp.program')))
  return read.success ? read.output.subtle : undefined
}

/** Warns if the same code may compute other hashes and ciphertexts after an upgrade than those that the objects have stored. */
export function cryptoWarnings(present: Uint8Array, next: Uint8Array): string[] {
  if ([present, next].some((module) => moduleTraits(module).source === undefined) || optionsOf(present) !== undefined) return []
  const options = optionsOf(next) ?? []
  if (options.length === 0) return []
  const what = `the running class was built by DWCP 3.2.0 or older, whose crypto.subtle ignored ${options.join(', ')}`
  return [
    `${what}; stored hashes and ciphertexts may no longer match, unless the code asks for what it did (see "Older versions" in the manual)`,
  ]
}
