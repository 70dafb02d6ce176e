// Checks what the binary format would otherwise turn into something else, such as a role that is a string into one role for each letter.
import { checkArray, checkBytes, checkInteger, checkObject, checkOneOf, checkSignal, checkString, wrongType } from '@dwcp/base'
import { KV_DEFAULTS, type KvSettings } from './access.js'
import { KvError } from './kv-error.js'
import type { Selection } from './selection.js'

/** Checks the options that several calls have in common. */
export function checkOptions(options: unknown): void {
  checkObject('options', options)
  if ('signal' in options) checkSignal(options.signal)
  if ('stale' in options) checkFlag('stale', options.stale)
  if ('from' in options) checkInteger('from', options.from ?? 0, { min: 0 })
  if ('revision' in options && options.revision !== undefined) checkInteger('revision', options.revision, { min: 0 })
}

/** Refuses what could be misread, such as the text "false". */
export function checkFlag(name: string, flag: unknown): void {
  if (flag && flag !== 1) checkOneOf(name, flag, [true, false])
}

/** Checks the name of a lock or an election. A number, such as the id of a row, stands for its digits. */
export function checkLockName(name: string): void {
  if (!Number.isFinite(name)) checkString('name', name)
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
  // Other fields may come with the settings, as from a file. If there is nothing else, a name is misspelt.
  const names = Object.keys(settings)
  if (names.length > 0 && !names.some((name) => Object.hasOwn(KV_DEFAULTS, name)))
    throw new TypeError(`there is no setting "${names[0]}", only ${Object.keys(KV_DEFAULTS).join(', ')}`)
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
