// An object that sleeps through an upgrade is carried later, and must see the settings that the objects saw which were awake. Secrets
// are no part of a release, and one that was replaced or deleted must not come back.
import type { ShardState } from './shard-store.js'

export const settingsIn = (env: string | undefined): string | undefined => env && JSON.stringify({ ...JSON.parse(env), secrets: undefined })

/** Keeps the present settings for the present version, and forgets those of the versions that no object will pass. */
export function keepSettings(state: ShardState): void {
  const kept = new Map([...(state.releasedSettings ?? [])].filter(([version]) => state.stops.includes(version)))
  const settings = settingsIn(state.env)
  if (settings !== undefined) kept.set(state.version, settings)
  state.releasedSettings = kept
}

/** When the versions were released. It is undefined while the shard follows the rules of 3.4.0 or older ones. */
export const releasesOf = ({ steps, version }: ShardState): Map<number, number> | undefined =>
  steps?.version === version ? steps.releases : undefined

/** The secrets that were deleted after a former version was released. */
export function withdrawnSince(state: ShardState, version: number): string[] {
  const releasedMs = version < state.version ? releasesOf(state)?.get(version) : undefined
  if (releasedMs === undefined || state.env === undefined) return []
  const secrets: Record<string, { readonly setMs: number; readonly value: string | null }> = JSON.parse(state.env).secrets
  return Object.entries(secrets).flatMap(([name, { setMs, value }]) => (value === null && setMs >= releasedMs ? [name] : []))
}

/** The env with which an object is carried to a version. By the rules of 3.3.0, the present one has its first settings only for `upgraded`. */
export function envFor(state: ShardState, version: number): string | undefined {
  const { converts, env, releasedSettings, steps, version: present } = state
  const withdrawn = withdrawnSince(state, version)
  const settings = version < present || converts || steps?.version === present ? releasedSettings?.get(version) : undefined
  if (env === undefined || settings === undefined) return env
  return JSON.stringify({ ...JSON.parse(env), ...JSON.parse(settings), ...(withdrawn.length > 0 && { withdrawn }) })
}
