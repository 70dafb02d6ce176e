// Many workloads run the same module. A process holds it once, hashes it once, and shows the same bytes to all of its threads. Modules
// are told apart by their whole content, so a damaged file is never taken for the module that it was.
import { createHash } from 'node:crypto'
import { abiOf, moduleTraits } from './class-module.js'

/** What is worked out once for a module. */
interface Derived {
  sha256?: string
  forThreads?: Uint8Array
}

/** With so many modules a new one is compared. */
const RECENT_MAX = 8

const derived = new WeakMap<Uint8Array, Derived>()
/** The one that was used last comes first. Only their users keep them in memory. */
let recent: readonly WeakRef<Uint8Array>[] = []

/** A module with this content, which nobody may change. The caller keeps `bytes`. */
export function sharedModule(bytes: Uint8Array): Uint8Array {
  const module = find(bytes) ?? new Uint8Array(bytes)
  if (!derived.has(module)) derived.set(module, {})
  recent = [new WeakRef(module), ...recent.filter((other) => other.deref() !== module)].slice(0, RECENT_MAX)
  return module
}

/**
 * The digest by which a durable workload knows its program: `sha-256:` and the hash of the module. That of a module with later imports
 * goes on with `;abi=` and a number, which makes a keeper of a former version refuse a checkpoint that it could not run. That of a class ends with
 * `;source=` and the hash of the user's code.
 */
export function programDigest(module: Uint8Array): string {
  const abi = abiOf(module)
  const { source } = moduleTraits(module)
  return `sha-256:${sha256Of(module)}${abi === '1' ? '' : `;abi=${abi}`}${source ? `;source=${source}` : ''}`
}

export const sha256Of = (module: Uint8Array): string => (derivedOf(module).sha256 ??= createHash('sha256').update(module).digest('hex'))

/** The module in memory that threads can share. No program can reach that. */
export function forThreads(bytes: Uint8Array): Uint8Array {
  const known = derivedOf(bytes)
  if (known.forThreads === undefined) {
    known.forThreads = new Uint8Array(new SharedArrayBuffer(bytes.length))
    known.forThreads.set(bytes)
  }
  return known.forThreads
}

const derivedOf = (bytes: Uint8Array): Derived => derived.get(find(bytes) ?? bytes) ?? {}

function find(bytes: Uint8Array): Uint8Array | undefined {
  if (derived.has(bytes)) return bytes
  return recent.map((one) => one.deref()).find((one) => one?.length === bytes.length && Buffer.compare(one, bytes) === 0)
}
