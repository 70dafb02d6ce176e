import { resolve } from 'node:path'
import { checkObject, checkString, connectPrivately, disposable, isRecord, messageOf, onAbort, readJsonLines } from '@dwcp/base'
import type { FleetClient } from '@dwcp/client'
import { checkOptions, fleetClientOver, isClosing, noAnswer, type Transport } from '@dwcp/client/internal/transport'
import { DwcpError } from '@dwcp/interface'
import type { DwcpNode } from '../node/node-options.js'

/** The longest answer that is read from a socket. */
const MAX_ANSWER_BYTES = 96 << 20

/**
 * Makes the typed client of a fleet, with all rights: over a node of this process, or over the control socket of the node in `dir`. It is
 * the same client as `connect` of `@dwcp/client` makes over HTTP.
 *
 * @example
 * ```ts
 * import { manage } from '@dwcp/core/manage'
 * await using fleet = manage({ dir: '/var/lib/dwcp' })
 * await fleet.nodes.get('east').drain({ onProgress: ({ moved, total }) => console.log(moved.length, 'of', total) })
 * ```
 */
export function manage(target: Pick<DwcpNode, 'operations'> | { readonly dir: string }): FleetClient {
  checkObject('target', target)
  if ('operations' in target) return fleetClientOver(inProcess(target))
  checkOptions('manage', target, ['dir'])
  checkString('dir', target.dir)
  return fleetClientOver(overSocket(resolve(target.dir)))
}

/** Results and events go through JSON here too, so that they are the same as from afar, and share nothing with the node. */
function inProcess({ operations }: Pick<DwcpNode, 'operations'>): Transport {
  const copyOf = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null))
  return async (name, json, { signal, onEvent }) =>
    copyOf(
      await operations.call(name, JSON.parse(json), { signal, isStrict: true, onEvent: onEvent && ((event) => onEvent(copyOf(event))) }),
    )
}

/** Each call has its own connection, so a slow reader of events holds up no other, and a node that has restarted is found again. */
function overSocket(directory: string): Transport {
  return async (name, json, { signal, onEvent, isRead }) => {
    const failure = (cause: unknown, isOutcomeUnknown: boolean): Error =>
      noAnswer(`the node in ${directory} has given no answer: ${messageOf(cause)}`, cause, isOutcomeUnknown)
    const socket = await connectPrivately(directory).catch((cause: unknown) => Promise.reject(failure(cause, false)))
    // The reader gets the error.
    socket.on('error', () => undefined)
    using _open = disposable(() => void socket.destroy())
    signal.throwIfAborted()
    using _cancel = onAbort(signal, () => socket.destroy())
    socket.write(`{"id":1,"op":${JSON.stringify(`strict/${name}`)},"args":${json}}\n`)
    const read = async (): Promise<Readonly<Record<string, unknown>>> => {
      for await (const line of readJsonLines(socket, MAX_ANSWER_BYTES)) {
        if (!isRecord(line)) continue
        if (!('event' in line)) return line
        await onEvent?.(line['event'])
      }
      throw new Error('it has hung up')
    }
    const reply = await read().catch((cause: unknown) => Promise.reject(failure(cause, !isRead)))
    if (!isRecord(reply['error'])) return reply['result']
    const { code, message, retryable, details, ...flags } = reply['error']
    const error = new DwcpError(String(code), String(message), {
      retryable: retryable === true,
      details: { ...(isRecord(details) && details), ...flags },
    })
    throw isClosing(error) ? failure(error, !isRead) : error
  }
}
