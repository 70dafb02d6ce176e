import { NAME_FAULTS, type NameFault } from '@dwcp/base'
import type { AmstFurtherErrorCode } from '../errors.js'

/** Why a receiver refuses a name. Each cause has a code of its own, because only the code travels back to the sender. */
export const NAME_REFUSALS: Readonly<Record<NameFault | 'case', { readonly code: AmstFurtherErrorCode; readonly reason: string }>> = {
  encoding: { code: 'ERR_AMST_NAME_ENCODING', reason: NAME_FAULTS.encoding },
  character: { code: 'ERR_AMST_NAME_CHARACTER', reason: NAME_FAULTS.character },
  device: { code: 'ERR_AMST_NAME_DEVICE', reason: NAME_FAULTS.device },
  ending: { code: 'ERR_AMST_NAME_ENDING', reason: NAME_FAULTS.ending },
  alias: { code: 'ERR_AMST_NAME_ALIAS', reason: NAME_FAULTS.alias },
  case: {
    code: 'ERR_AMST_NAME_TAKEN',
    reason: 'the receiver takes the name for that of another file, from which it differs only in case or in Unicode normalisation',
  },
}

/** Returns the cause and the remedy in words, if the code is that of a refused name. */
export function reasonOf(code: string): string | undefined {
  const refusal = Object.values(NAME_REFUSALS).find((one) => one.code === code)
  const otherwise = refusal === NAME_REFUSALS.case ? 'remove the other file at the receiver' : 'what it links to'
  return refusal && `${refusal.reason}: rename it, or ${otherwise}`
}
