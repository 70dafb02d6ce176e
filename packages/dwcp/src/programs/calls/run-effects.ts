import { checkFunction, checkInteger, checkNumber, checkObject, TIMER_MS_MAX } from '@dwcp/base'
import type { OwnedProgram } from '../../workloads/owned-programs.js'
import { allowedHosts } from './allowed-hosts.js'
import type { EffectParts } from './effect-runner.js'
import type { EffectOptions } from './program-types.js'

/** @throws TypeError, RangeError */
export function checkEffectOptions(options: EffectOptions): void {
  const { allowFetch, effects, effectTimeoutMs, maxOpenEffects, maxStreamBytes, streamTimeoutMs } = options
  allowedHosts(allowFetch ?? [])
  checkObject('effects', effects ?? {})
  for (const [name, each] of Object.entries(effects ?? {})) checkFunction(`effects.${name}`, each)
  checkNumber('effectTimeoutMs', effectTimeoutMs ?? 1, { min: 1, max: TIMER_MS_MAX })
  checkInteger('maxOpenEffects', maxOpenEffects ?? 1, { min: 1 })
  checkInteger('maxStreamBytes', maxStreamBytes ?? 1, { min: 1 })
  checkNumber('streamTimeoutMs', streamTimeoutMs ?? 1, { min: 1, max: TIMER_MS_MAX })
}

/** Carries out the effects of a class until it leaves this node. The code for that is loaded with the first class. */
export async function runEffects(program: OwnedProgram, parts: EffectParts): Promise<void> {
  try {
    const { EffectRunner } = await import('./effect-runner.js')
    await new EffectRunner(program, parts).run()
  } catch (error) {
    parts.logger.error({ workload: program.id, error }, 'its effects cannot be carried out on this node')
  }
}
