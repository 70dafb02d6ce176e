import type { IncomingMessage } from 'node:http'
import type { NodeOperations } from '@dwcp/core'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import * as v from 'valibot'

interface Card {
  readonly gateway?: string | undefined
  readonly sites?: Readonly<Record<string, string>> | undefined
}

const Peer: v.GenericSchema<Card> = v.object({ gateway: v.optional(v.string()), sites: v.optional(v.record(v.string(), v.string())) })
const Specs = v.object({ specs: v.array(v.object({ spec: Peer })) })

/**
 * Throws an error again. If it says that another cluster has the workload, and that cluster's card has a URL for this request, it gets
 * the `location` to which the caller is redirected.
 */
export async function sendOn(
  error: unknown,
  operations: NodeOperations | undefined,
  { method, url: path = '' }: IncomingMessage,
  baseOf: (peer: Card) => string | undefined,
): Promise<never> {
  if (!isDwcpError(error, 'ERR_CORE_HANDED_OVER')) throw error
  const { code, details, message } = error
  // Clients repeat a redirected request by themselves, and the other cluster would carry it out a second time.
  if (details['isOutcomeUnknown'] === true && details['countsOnce'] !== true && method !== 'GET' && method !== 'HEAD')
    throw new DwcpError('ERR_CORE_NO_ANSWER', message, { details })
  const list = await operations?.call('spec.list', { kind: 'peer', name: details['cluster'] }).catch(() => undefined)
  const [card] = v.is(Specs, list) ? list.specs : []
  const base = card && baseOf(card.spec)
  throw typeof base === 'string'
    ? new DwcpError(code, message, { details: { ...details, location: base.replace(/\/$/, '') + path } })
    : error
}
