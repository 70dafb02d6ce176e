// The checks of what callers give to a node. An option that is `null` counts as left out, and unknown options only get a warning.
// Each part checks what only it can judge, such as the form of an address.

import { resolve } from 'node:path'
import {
  type Check,
  checkArray,
  checkBoolean,
  checkFunction,
  checkInteger,
  checkObject,
  checkSignal,
  checkString,
  guardedLogger,
  integerIn,
  numberIn,
  oneOf,
  refuseUnknown,
  withMethods,
} from '@dwcp/base'
import { type Address, type NodeId, TRAFFIC_CLASSES } from '@dwcp/interface/internal'
import { resolveLimits } from '@dwcp/migration/internal/host'
import type { RunOptions } from '../scheduling/run-options.js'
import type { DrainOptions } from './drain-types.js'
import { NODE_OPTION_NAMES } from './known-options.js'
import type { DwcpNode, NodeOptions } from './node-options.js'

const amount = numberIn({ min: 0, max: Number.POSITIVE_INFINITY })
const address: Check = (name, value) => {
  if (typeof value === 'string') return
  checkObject(name, value)
  checkString(`${name}.host`, Reflect.get(value, 'host'))
  const port: unknown = Reflect.get(value, 'port')
  // Node takes the digits of a port as text too, as they come from the environment.
  checkInteger(`${name}.port`, typeof port === 'string' && /^\d+$/.test(port) ? Number(port) : port, { min: 0, max: 65_535 })
}
/** Also accepts what `isOn && value` gives when it is off. */
const unlessOff =
  (check: Check): Check =>
  (name, value) =>
    value && check(name, value)

const NODE_OPTIONS: { readonly [Name in keyof NodeOptions]?: Check } = {
  listen: checkObject,
  peers(name, value) {
    checkObject(name, value)
    for (const [peer, where] of Object.entries(value)) address(`${name}.${peer}`, where)
  },
  join(name, value) {
    checkArray(name, value)
    for (const [index, seed] of Object.entries(value ?? [])) address(`${name}[${index}]`, seed)
  },
  advertise: address,
  relay: checkBoolean,
  capacity: checkObject,
  cluster: checkString,
  mode: oneOf(['auto', 'datacenter', 'hybrid', 'internet']),
  carriers: checkArray,
  flags: checkName,
  tls: unlessOff(checkObject),
  trust: unlessOff(withMethods('authenticate', 'changes')),
  membership: checkName,
  plaintext: oneOf([true, false, 'trusted-network']),
  postQuantum: oneOf(['require']),
  encodingChoice: oneOf(['learned', 'profile']),
  sharedBaselines: amount,
  baselineBytes: amount,
  baselineStoreBytes: amount,
  verifyBytesPerSecond: amount,
  stateBytes: amount,
  group: checkObject,
  libvirtSockets: checkName,
  clock: withMethods('nowMs', 'monotonicMs', 'after'),
  logger: unlessOff(checkObject),
  signal: (name, value) => checkSignal(value, name),
  onDiskFull: checkFunction,
}

const PATHS = ['dataDirectory', 'flags', 'membership', 'machines'] as const

const RUN_OPTIONS: { readonly [Name in keyof RunOptions]?: Check } = {
  id: checkName,
  seed: integerIn({ min: 0 }),
  // A number, also 0, has always made a workload durable with the default options.
  durable: (name, value) => typeof value === 'boolean' || typeof value === 'number' || checkObject(name, value),
  on: checkName,
  demand: checkObject,
  domain: oneOf(['trusted', 'any']),
  signal: (name, value) => checkSignal(value, name),
}

export function checkNodeOptions(options: NodeOptions): void {
  checkEach(options, NODE_OPTIONS)
  checkName('id', options.id)
  checkName('dataDirectory', options.dataDirectory)
  resolveLimits(options.limits ?? {})
}

/**
 * The options as the parts of a node take them. Paths are resolved, since the application may change its directory later. A `tls` or
 * `trust` that is turned off is left out, since the parts only ask whether it is undefined.
 */
export function settledOptions(given: NodeOptions): NodeOptions {
  // The options may be getters of a class, which a spread would lose.
  const inherited = NODE_OPTION_NAMES.filter((name) => name in given).map((name): [string, unknown] => [name, Reflect.get(given, name)])
  const { tls, trust, ...others }: NodeOptions = Object.assign({ ...given }, Object.fromEntries(inherited))
  const paths = PATHS.flatMap((name): [string, string][] => {
    const path = given[name]
    return typeof path === 'string' && path !== '' ? [[name, resolve(path)]] : []
  })
  return { ...others, ...Object.fromEntries(paths), ...(tls && { tls }), ...(trust && { trust }), logger: guardedLogger(given.logger) }
}

export function checkRunOptions(options: RunOptions): void {
  refuseDryRun(options)
  checkEach(options, RUN_OPTIONS)
}

export function checkDrainOptions(options: DrainOptions): void {
  refuseDryRun(options)
  checkEach(options, {
    prepare: checkBoolean,
    toUntrusted: checkBoolean,
    timeoutMs: amount,
    shutdownTimeoutMs: amount,
    onProgress: checkFunction,
  })
  checkSignal(options.signal)
  if (options.prepare && (options.only ?? options.shutdownTimeoutMs ?? undefined) !== undefined)
    throw new RangeError('prepare goes with neither "only" nor "shutdownTimeoutMs": give those to the drain that follows')
  if ((options.shutdownTimeoutMs ?? 0) > 86_400_000) throw new RangeError('shutdownTimeoutMs must be at most a day')
  if (!['durable', 'copies'].includes(options.only ?? 'durable'))
    throw new RangeError(`only must be 'durable', or 'copies', or be left out`)
}

export function checkForecast(...[peer, options]: Parameters<DwcpNode['forecast']>): void {
  checkName('peer', peer)
  checkEach(options, { class: oneOf(TRAFFIC_CLASSES), horizonMs: amount })
}

export function checkLinkMode(...[peer, mode]: Parameters<DwcpNode['setLinkMode']>): void {
  checkName('peer', peer)
  NODE_OPTIONS.mode?.('mode', mode)
}

export const checkTarget = (to: NodeId | Address): void => (typeof to === 'string' ? checkName('to', to) : address('to', to))

export function checkListening(options: { readonly signal?: AbortSignal } = {}): { readonly signal?: AbortSignal } {
  checkObject('options', options)
  checkSignal(options.signal)
  refuseUnknown('changes', options, ['signal'])
  return options
}

/** Accepts a string that is not empty. */
function checkName(name: string, value: unknown): void {
  checkString(name, value)
  if (value === '') throw new RangeError(`${name} must not be empty`)
}

/** This one unknown option cannot be ignored, since the caller counts on nothing being changed. */
export function refuseDryRun(options: object): void {
  checkObject('options', options)
  if (Reflect.get(options, 'dryRun'))
    throw new TypeError('this method has no "dryRun": only some operations have, through node.operations.call')
}

function checkEach(options: object, checks: Readonly<Record<string, Check | undefined>>): void {
  checkObject('options', options)
  for (const [name, check] of Object.entries(checks)) {
    const value: unknown = Reflect.get(options, name)
    if (value !== undefined && value !== null) check?.(name, value)
  }
}
