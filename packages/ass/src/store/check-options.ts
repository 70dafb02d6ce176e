import { checkFunction, checkObject, checkPositive, checkString, TIMER_MS_MAX } from '@dwcp/base'
import type { StateOptions } from './state-options.js'

/** A pause of 0 is none, and with a fanout of 0 only the comparisons spread news. */
const MAY_BE_ZERO = ['sealMs', 'compactMs', 'gossipMs', 'fanout']

/** Checks the options of `openState` before anything is opened. The replica and the documents check their own limits. */
export function checkOptions(options: StateOptions): void {
  checkObject('options', options)
  checkObject('transport', options.transport, 'send', 'receive', 'sendObject', 'receiveObject', 'peers')
  checkObject('roster', options.roster, 'members', 'onChange')
  const { clock, documentLimits, group, logger, signer, timeoutMs, tuning } = options
  for (const name of ['directory', 'formerDirectory', 'fleet', 'region'] as const)
    if (options[name] !== undefined) checkString(name, options[name])
  for (const name of ['pushesEverything', 'sharesWith', 'onExcluded', 'onSuspicion'] as const)
    if (options[name] !== undefined) checkFunction(name, options[name])
  if (clock !== undefined) checkObject('clock', clock, 'nowMs', 'monotonicMs', 'after')
  if (logger !== undefined) checkObject('logger', logger, 'warn')
  if (signer !== undefined) checkObject('signer', signer, 'sign', 'verify')
  if (group !== undefined) checkObject('group', group, 'members')
  if (documentLimits !== undefined) checkObject('documentLimits', documentLimits)
  if (timeoutMs !== undefined) checkPositive('timeoutMs', timeoutMs, { max: TIMER_MS_MAX })
  if (tuning !== undefined) checkObject('tuning', tuning)
  for (const [name, value] of Object.entries(tuning ?? {}))
    if (value !== undefined && !(value === 0 && MAY_BE_ZERO.includes(name)))
      checkPositive(`tuning.${name}`, value, { max: name.endsWith('Ms') ? TIMER_MS_MAX : Infinity })
}
