// Checks what the binary format would otherwise turn into something else, such as a role that is a string into one role for each letter.
import { checkArray, checkBoolean, checkBytes, checkInteger, checkObject, checkSignal, checkString, wrongType } from '@dwcp/base'
import { KV_DEFAULTS, type KvSettings } from './access.js'
import { KvError } from './kv-error.js'
import type { Selection } from './selection.js'

/** Checks the options that several calls have in common. */
export function checkOptions(options: unknown): void {
  checkObject('options', options)
  if ('signal' in options) checkSignal(options.signal)
  if ('stale' in options && options.stale !== undefined) checkBoolean('stale', options.stale)
  if ('from' in options && options.from !== undefined) checkInteger('from', options.from, { min: 0 })
  if ('revision' in options && options.revision !== undefined) checkInteger('revision', options.revision, { min: 0 })
}

export function checkedKey(key: string): string {
  checkString('key', key)
  return key
}

export function checkedSelection(selection: Selection): Selection {
  if (typeof selection === 'string') return selection
  if (typeof selection !== 'object' || selection === null) throw wrongType('the selection', 'a key, { prefix } or { from, to }', selection)
  if ('prefix' in selection) checkString('prefix', selection.prefix)
  else {
    checkString('from', selection.from)
    if (selection.to !== undefined) checkString('to', selection.to)
  }
  return selection
}

/** @throws `ERR_KV_MALFORMED` for a text that UTF-8 would change. */
export function bytesOf(value: Uint8Array | string): Uint8Array {
  if (typeof value !== 'string') checkBytes('a value that is no string', value)
  else if (/\p{Surrogate}/u.test(value))
    throw new KvError('ERR_KV_MALFORMED', 'a value holds half of a character, which UTF-8 cannot store')
  return typeof value === 'string' ? new TextEncoder().encode(value) : value
}

export function checkRoles(name: string, roles: readonly string[]): void {
  checkArray(name, roles)
  for (const role of roles) checkString(`each of ${name}`, role)
}

export function checkSettings(settings: Partial<KvSettings>): void {
  checkObject('settings', settings)
  const unknown = Object.keys(settings).find((name) => !Object.hasOwn(KV_DEFAULTS, name))
  if (unknown !== undefined) throw new TypeError(`there is no setting "${unknown}", only ${Object.keys(KV_DEFAULTS).join(', ')}`)
  const { administrators, access, storeBytesMax, revisionsKept } = { ...KV_DEFAULTS, ...settings }
  checkRoles('administrators', administrators)
  checkInteger('storeBytesMax', storeBytesMax, { min: 0 })
  checkInteger('revisionsKept', revisionsKept, { min: 0 })
  checkArray('access', access)
  for (const rule of access) {
    checkObject('each rule of access', rule)
    checkString('prefix', rule.prefix)
    checkRoles('read', rule.read)
    checkRoles('write', rule.write)
  }
}
