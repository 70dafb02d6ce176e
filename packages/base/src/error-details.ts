import { isDwcpError } from '@dwcp/interface'
import { asError, codeOf } from './error-text.js'

/** Details must fit into one message between nodes, beside the error's text. */
const DETAILS_LENGTH_MAX = 16_384

/**
 * The details of an error as JSON, for another process. One that is too long or no JSON is left out, and the others still go. The class of
 * an error does not travel, so the details of one that is no `DwcpError` say what it was.
 */
export function detailsOf(error: unknown): Readonly<Record<string, unknown>> {
  if (!isDwcpError(error)) {
    if (['TypeError', 'RangeError'].includes(asError(error).name)) return { reason: 'bad-argument' }
    return codeOf(error) === 'ERR_UNKNOWN' ? {} : { causeCode: codeOf(error) }
  }
  let room = DETAILS_LENGTH_MAX
  const fitting = Object.entries(error.details).flatMap(([key, value]): [string, unknown][] => {
    const text = jsonOf(value)
    if (text === undefined || key.length + text.length > room) return []
    room -= key.length + text.length
    return [[key, JSON.parse(text)]]
  })
  return Object.fromEntries(fitting)
}

function jsonOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value)
  } catch {
    return undefined
  }
}
