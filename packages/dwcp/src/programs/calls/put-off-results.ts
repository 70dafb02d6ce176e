import { isDwcpError } from '@dwcp/interface'
import { decodeResult } from '@dwcp/program/internal/wire'

/** How long a result waits before it is given again. Each attempt goes into the workload's log. */
export const PUT_OFF_MS = 2000

/** Whether a class has answered that it has no room now, so that the call or the result has to be given again later. */
export function isPutOff(answer: Uint8Array): boolean {
  if (answer[0] !== 'E'.charCodeAt(0)) return false
  try {
    decodeResult(answer)
    return false
  } catch (error) {
    return isDwcpError(error) && error.details['isFull'] === true
  }
}
