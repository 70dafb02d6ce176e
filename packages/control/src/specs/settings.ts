import { isRecord } from '@dwcp/base'
import { digestOf } from './modules.js'

const digests = new WeakMap<object, string>()

/** A short name for the `env` of a spec, whatever the order of its keys. It is empty if there are no settings. */
export function digestOfSettings(env: unknown): string {
  if (!isRecord(env)) return ''
  const known = digests.get(env)
  if (known !== undefined) return known
  const entries = Object.entries(env).toSorted(([one], [other]) => (one < other ? -1 : 1))
  const digest = entries.length === 0 ? '' : digestOf(JSON.stringify(entries)).slice(-24)
  digests.set(env, digest)
  return digest
}
