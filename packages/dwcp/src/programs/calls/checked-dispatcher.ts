// An allowed name may lead to loopback. So the addresses are checked in the look-up of the connection itself, and no second one can differ.
import type { LookupFunction } from 'node:net'
import { callbackify } from 'node:util'
import { lookUpPermitted, writeAddress } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { withoutPauseAtEnd } from './whole-bodies.js'

/** Node does not export the agent of its `fetch`. It keeps one under these keys, which undici shares with applications. */
const GLOBAL_KEYS = ['undici.globalDispatcher.2', 'undici.globalDispatcher.1']

/** The agents by the addresses that they exempt, so that no connection is reused by a program that could not have opened it. */
const agents = new Map<string, unknown>()

/**
 * Gives the `dispatcher` with which `fetch` reaches a URL only at permitted addresses. Node must have loaded its `fetch`, as `new Headers()`
 * makes it do.
 *
 * @param named - The addresses that the program may fetch from literally, at the port of this URL.
 * @throws `ERR_CORE_DENIED`, which is otherwise the cause of the error of `fetch`
 */
export async function checkedDispatcher({ hostname }: URL, named: readonly string[]): Promise<object> {
  const global = GLOBAL_KEYS.map((key) => Reflect.get(globalThis, Symbol.for(key))).find(Boolean)
  const Agent = global?.constructor
  if (Agent?.name !== 'Agent') {
    // The application has chosen a proxy, which connects in this node's place, and may know names that this host does not.
    const { refused = [] } = (await lookUpPermitted(hostname, 0, named).catch(() => undefined)) ?? {}
    if (refused.length > 0) throw denied(hostname, refused)
    return { dispatcher: global?.compose?.(withoutPauseAtEnd) }
  }
  const key = named.join()
  if (!agents.has(key))
    agents.set(key, new Agent({ connect: { lookup: lookupWith(named), autoSelectFamily: true } }).compose(withoutPauseAtEnd))
  return { dispatcher: agents.get(key) }
}

function lookupWith(named: readonly string[]): LookupFunction {
  const find = callbackify(async (name: string) => {
    const { permitted, refused } = await lookUpPermitted(name, 0, named)
    if (permitted.length === 0) throw denied(name, refused)
    return permitted
  })
  return (name, _options, done) => find(name, done)
}

function denied(name: string, [address = '']: readonly string[]): DwcpError {
  const host = writeAddress({ host: address, port: 0 }).replace(/0$/, 'PORT')
  const remedy = `if that is meant, add --allow-fetch ${host} to the node, and that address to the "allowFetch" of the program's tenant, if any`
  return new DwcpError(
    'ERR_CORE_DENIED',
    `fetch may not reach ${name}, which leads to a loopback, link-local or multicast address: ${remedy}`,
  )
}
