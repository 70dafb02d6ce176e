// What a module says about `env`. The first settings are a section of it, so that they arrive together with the program on any node.
import { checkObject, isRecord, withoutUndefined } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import { whyEnvIsTooLarge, whyNoEnvName } from '@dwcp/program/internal/wire'
import { customSection } from '@dwcp/wasm/internal/host'
import { encodeCustomSection } from '../../workloads/custom-section.js'
import { traitsOf } from '../../workloads/owned-programs.js'

export type Settings = Readonly<Record<string, string>>

/** The builder writes this section into each class whose runtime knows `env`. */
const ENV_SECTION = 'dwcp.env'
const SETTINGS_SECTION = 'dwcp.settings'

/** Undefined if the module is no class, or was built before there was `env`. */
export function envOfModule(module: Uint8Array | undefined): { readonly isImported: boolean; readonly settings?: Settings } | undefined {
  if (module === undefined || traitsOf({ module }).source === undefined) return undefined
  const marks = jsonOf(module, ENV_SECTION)
  const given = jsonOf(module, SETTINGS_SECTION)
  const settings = given && Object.fromEntries(Object.entries(given).map(([name, value]) => [name, String(value)]))
  return marks && { isImported: marks['isImported'] === true, ...withoutUndefined({ settings }) }
}

/** Gives the module that begins with these settings. @throws `ERR_CORE_UNSUPPORTED`, TypeError, RangeError */
export function withSettings(workload: WorkloadId, module: Uint8Array | undefined, settings: Settings): Uint8Array {
  checkEnv('settings', settings)
  const marks = envOfModule(module)
  if (module === undefined || marks === undefined) throw hasNoEnv(workload)
  if (marks.settings !== undefined) throw new RangeError('this module has settings already: give the one that was built')
  return Buffer.concat([module, encodeCustomSection(SETTINGS_SECTION, JSON.stringify(settings))])
}

/** Gives the module without the settings that {@link withSettings} has added. */
export function withoutSettings(module: Uint8Array): Uint8Array {
  const settings = customSection(module, SETTINGS_SECTION)
  if (settings === undefined) return module
  const end = settings.byteOffset - module.byteOffset + settings.length
  const { length } = encodeCustomSection(SETTINGS_SECTION, new TextDecoder().decode(settings))
  return Buffer.concat([module.subarray(0, end - length), module.subarray(end)])
}

/** Its errors never have a value. @throws TypeError, RangeError */
export function checkEnv(what: 'settings' | 'secrets', values: Readonly<Record<string, string | null>>, mayDelete = false): void {
  checkObject(what, values)
  const given: [string, string][] = []
  for (const [index, [name, value]] of Object.entries(values).entries()) {
    const why = whyNoEnvName(name)
    if (why !== undefined) throw new RangeError(`name ${index + 1} of the ${what} cannot be used: ${why}`)
    if (value === null && mayDelete) continue
    if (typeof value !== 'string')
      throw new TypeError(`the value of ${name} must be a string, but is ${value === null ? 'null' : typeof value}`)
    given.push([name, value])
  }
  const why = whyEnvIsTooLarge(what, given)
  if (why !== undefined) throw new RangeError(why)
}

export function hasNoEnv(workload: WorkloadId): DwcpError {
  const message = `${workload} cannot have an env, since its program is no class, or was built by an older DWCP: upgrade it to a new build`
  return new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload } })
}

function jsonOf(module: Uint8Array, section: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(customSection(module, section)))
    return isRecord(value) ? value : undefined
  } catch {
    return undefined
  }
}
