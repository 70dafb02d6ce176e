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

/** The env with which an object is carried to a version. By the rules of 3.3.0, the present one has its first settings only for `upgraded`. */
export function envFor({ converts, env, releasedSettings, steps, version: present }: ShardState, version: number): string | undefined {
  const settings = version < present || converts || steps?.version === present ? releasedSettings?.get(version) : undefined
  return env === undefined || settings === undefined ? env : JSON.stringify({ ...JSON.parse(env), ...JSON.parse(settings) })
}
