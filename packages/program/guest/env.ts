// The settings and secrets of the program. They lie in the heap and arrive as requests, so each copy and each replay has the same.
import { type EnvChange, type EnvSecret, type EnvState, whyEnvIsTooLarge } from '../src/messages/env.js'
import { checkStarted, Refusal } from './calls.js'
import { hideFromLog } from './console.js'

/** All that the program has been told. An upgrade carries it. */
export interface StoredEnv {
  readonly settings: Readonly<Record<string, string>>
  readonly declared: Readonly<Record<string, string>>
  readonly secrets: Readonly<Record<string, EnvSecret>>
  /** The secrets that were deleted after the release which an object takes late. Its constructor would not do what it did for the others. */
  readonly withdrawn?: readonly string[]
}

/** `stored` is undefined until the first change. A class that imports `env` makes no object before that. */
export const envStatus: { isUsed: boolean; stored: StoredEnv | undefined } = { isUsed: false, stored: undefined }

/** Lets an upgrade know a field that holds `env` itself. */
export const ENV_PROTOTYPE: object = {}

const values: object = Object.create(ENV_PROTOTYPE)

const refuseWrite = (): never => {
  throw new TypeError('env is read-only: change it with `dwcp env set`')
}

const whenStarted =
  <Values extends unknown[], Result>(read: (...values: Values) => Result) =>
  (...given: Values): Result => {
    checkStarted('env')
    return read(...given)
  }

export const env: object = new Proxy(values, {
  get: whenStarted(Reflect.get),
  has: whenStarted(Reflect.has),
  ownKeys: whenStarted(Reflect.ownKeys),
  set: refuseWrite,
  defineProperty: refuseWrite,
  deleteProperty: refuseWrite,
  preventExtensions: refuseWrite,
})

/** The bundle calls this if the user's code names `env`. */
export function useEnv(): object {
  envStatus.isUsed = true
  return env
}

/** Changes all or nothing. */
export function changeEnv(change: EnvChange): void {
  const former = envStatus.stored
  const merged = Object.entries({ ...(change.replace ? {} : former?.settings), ...change.settings })
  const settings = merged.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
  const why = whyEnvIsTooLarge('settings', settings)
  if (why !== undefined) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', why)
  const newer = Object.entries(change.secrets ?? {}).filter(([name, { setMs }]) => setMs > (former?.secrets[name]?.setMs ?? -1))
  const secrets = { ...former?.secrets, ...Object.fromEntries(newer) }
  const declared = change.declared ?? former?.declared ?? {}
  envStatus.stored = { settings: Object.fromEntries(settings), declared, secrets }
  const live = Object.entries(secrets).flatMap(([name, { value }]) => (value === null ? [] : [[name, value] as const]))
  for (const name of Reflect.ownKeys(values)) Reflect.deleteProperty(values, name)
  Object.assign(values, envStatus.stored.settings, declared, Object.fromEntries(live))
  hideFromLog(live)
}

/** Takes over the `env` of the former program in an upgrade. A class that does not import it keeps no secret. */
export function takeEnv(former: StoredEnv | undefined, change: EnvChange = {}): void {
  envStatus.stored = former && (envStatus.isUsed ? former : { ...former, secrets: {} })
  changeEnv(change)
  for (const name of former?.withdrawn ?? []) {
    const get = (): never => {
      throw new Error(`it has read the secret ${name}`)
    }
    Object.defineProperty(values, name, { get, configurable: true })
  }
}

export function describeEnv(): EnvState {
  const { settings = {}, declared = {}, secrets = {} } = envStatus.stored ?? {}
  const times = Object.entries(secrets).map(([name, { setMs, value }]) => [name, { setMs, isDeleted: value === null }] as const)
  return {
    isSet: envStatus.stored !== undefined,
    settings: Object.keys(settings),
    declared: Object.keys(declared),
    secrets: Object.fromEntries(times),
  }
}
