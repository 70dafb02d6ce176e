import { isUint8Array } from 'node:util/types'
import {
  type Check,
  checkArray,
  checkBoolean,
  checkBytes,
  checkFunction,
  checkInteger,
  checkObject,
  checkPositive,
  checkSignal,
  checkString,
  integerIn,
  numberIn,
  oneOf,
  TIMER_MS_MAX,
  withMethods,
} from '@dwcp/base'
import { TRAFFIC_CLASSES } from '@dwcp/interface/internal'

const each = (check: Check, ...names: readonly string[]): [string, Check][] => names.map((name) => [name, check])

/** An option of one name means the same in all functions of this package. Ranges that belong to one function are checked there. */
const CHECKS: ReadonlyMap<string, Check> = new Map([
  ...each(checkString, 'host', 'expect', 'service', 'name', 'resume', 'staging'),
  ...each(checkName, 'nodeId', 'self'),
  ...each(checkBoolean, 'datagram', 'datagrams', 'paths', 'comparesContents', 'resumes', 'isReadOnly', 'allowsLinksOut'),
  ...each(
    checkFunction,
    'accept',
    'enroll',
    'carriers',
    'domainOf',
    'request',
    'onProgress',
    'onRefused',
    'dialFailed',
    'moreSessions',
    'homesOf',
    'allows',
  ),
  ...each(checkArray, 'addresses', 'from'),
  ...each(checkBytes, 'metadata'),
  ...each(withMethods(), 'tls', 'limits', 'classes', 'logger', 'advisor', 'socket', 'listen', 'relay'),
  ...each(withMethods('nowMs', 'monotonicMs', 'after'), 'clock'),
  ...each(withMethods('authenticate', 'changes'), 'trust'),
  ...each(withMethods('forRevoked', 'receive'), 'notices'),
  ...each(withMethods('enter', 'leave'), 'journal'),
  ...each((name, value) => checkSignal(value, name), 'signal'),
  ...each(oneOf(TRAFFIC_CLASSES), 'class'),
  ...each((name, value) => checkPositive(name, value, { max: TIMER_MS_MAX }), 'timeoutMs', 'dialTimeoutMs'),
  ...each((name, value) => checkPositive(name, value, { max: Infinity }), 'idleTimeoutMs'),
  ...each(numberIn({ min: 0, max: TIMER_MS_MAX }), 'closeTimeoutMs'),
  ...each(numberIn({ min: 0, max: Infinity }), 'redialMs', 'retentionMs'),
  ...each(numberIn({ min: -Infinity, max: Infinity }), 'expiresAtMs', 'rateBytesPerSecond', 'receiveBytesPerSecond'),
  ...each(integerIn({ min: 0, max: Infinity }), 'waitingMessages', 'entries'),
  ...each((name, value) => checkPort(name, value, 0), 'port'),
  ...each(oneOf([true, false, 'trusted-network']), 'plaintext'),
  ...each(oneOf(['require']), 'postQuantum'),
  ...each(checkServices, 'services'),
  ...each(checkFunctions, 'relays'),
])
/** A hello has room for no more. */
const SERVICES_MAX = 16

/** Checks the options of a public function. @throws TypeError or RangeError that names the option. */
export function checkOptions(options: unknown, ...required: readonly string[]): void {
  checkObject('options', options)
  for (const name in options) {
    const value: unknown = Reflect.get(options, name)
    const isOff = value === false && (name === 'tls' || name === 'trust')
    if (value !== undefined && value !== null && !isOff) CHECKS.get(name)?.(name, value)
  }
  for (const name of required) CHECKS.get(name)?.(name, Reflect.get(options, name))
}

/** Checks what is sent on a channel. A payload of another type would be sent as no bytes, or as other ones. */
export function checkMessage(channel: unknown, payload: unknown): void {
  checkString('channel', channel)
  checkBytes('payload', payload)
}

export function checkPaths(paths: readonly (string | Uint8Array)[]): void {
  checkArray('paths', paths)
  for (const path of paths) if (!isUint8Array(path)) checkString('each of paths', path)
}

export function checkSink(sink: unknown, mode: unknown): void {
  if (typeof sink !== 'string') checkObject('sink', sink, 'write')
  if (mode !== undefined) checkInteger('mode', mode, { min: 0, max: 0o177_777 })
}

export function checkName(name: string, value: unknown): void {
  checkString(name, value)
  if (value === '') throw new RangeError(`${name} must not be empty`)
}

/** Accepts the digits of a port as text too, as Node does. It would take any other text for the path of a socket. */
export function checkPort(name: string, value: unknown, min: number): void {
  checkInteger(name, typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value, { min, max: 65_535 })
}

function checkFunctions(name: string, values: unknown): void {
  checkArray(name, values)
  if (Array.isArray(values)) for (const value of values) checkFunction(`each of ${name}`, value)
}

function checkServices(name: string, services: unknown): void {
  checkObject(name, services, ...Object.keys(services ?? {}))
  if (Object.keys(services).length > SERVICES_MAX) throw new RangeError(`${name} may have ${SERVICES_MAX} entries at most`)
}
