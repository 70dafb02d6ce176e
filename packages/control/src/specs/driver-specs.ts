import { isDeepStrictEqual } from 'node:util'
import { isRecord } from '@dwcp/base'
import * as v from 'valibot'
import type { WorkloadSpec } from './spec.js'

const CONFIG_BYTES_MAX = 16 << 10
/** The fields that a node itself reads or sets when it starts a workload. */
const RESERVED_FIELDS = ['kind', 'id', 'image']
/** The drivers that have a key of their own, which is checked further. */
const BUILT_IN = new Map([
  ['wasm', 'program'],
  ['qemu', 'machine'],
])
/** The keys that mean the same for every driver. */
const COMMON_KEYS = ['kind', 'name', 'driver', 'config', 'count', 'demand', 'nodeLabels', 'domain', 'jurisdictions', 'export']

/** The schema of `config`. What the fields mean is for the driver to check. */
export const DriverConfig: v.GenericSchema<unknown, Record<string, unknown>> = v.pipe(
  v.custom<Record<string, unknown>>(isRecord, 'must be a mapping such as { pages: 64 }'),
  v.record(v.string(), v.unknown()),
  v.check(isSmallJson, `must be plain data, of at most ${CONFIG_BYTES_MAX} bytes as JSON`),
  v.check((config) => !RESERVED_FIELDS.some((key) => key in config), `must not have the keys ${RESERVED_FIELDS.join(', ')}`),
)

/** Finds what does not go together in a spec that has `driver` or `config`. */
export function driverContradictions(spec: WorkloadSpec): readonly { readonly path: readonly string[]; readonly message: string }[] {
  const { driver } = spec
  if (driver === undefined) return [{ path: ['config'], message: '"config" is only for a workload with "driver"' }]
  if (BUILT_IN.has(driver)) return [{ path: ['driver'], message: `give "${BUILT_IN.get(driver)}" in place of "driver: ${driver}"` }]
  return Object.entries(spec)
    .filter(([key, value]) => !COMMON_KEYS.includes(key) && value !== undefined && value !== false)
    .map(([key]) => ({ path: [key], message: `"${key}" does not go with "driver"` }))
}

/** Whether the store would give the value back as it is. */
function isSmallJson(config: Record<string, unknown>): boolean {
  try {
    const text = JSON.stringify(config)
    return Buffer.byteLength(text) <= CONFIG_BYTES_MAX && isDeepStrictEqual(JSON.parse(text), structuredClone(config))
  } catch {
    return false
  }
}
