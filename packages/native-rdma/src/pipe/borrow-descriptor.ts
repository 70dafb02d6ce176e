import { loadAddon } from '../addon/addon.js'
import { checkInteger } from '../addon/check-arguments.js'

const MAX_ID = 2 ** 31 - 1

/**
 * Gives this process a descriptor of its own for what another has open. The caller must close it.
 *
 * @returns undefined without the addon, on another system than Linux, or where `ptrace` of that process is not allowed
 */
export function borrowDescriptor(pid: number, descriptor: number): number | undefined {
  checkInteger('pid', pid, 1, MAX_ID)
  checkInteger('descriptor', descriptor, 0, MAX_ID)
  const found = loadAddon()
  const copy = ('addon' in found ? found.addon.borrowDescriptor?.(pid, descriptor) : undefined) ?? -1
  return copy < 0 ? undefined : copy
}
