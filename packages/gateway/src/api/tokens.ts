import { hash, randomBytes } from 'node:crypto'
import { checkObject, unlessAborted } from '@dwcp/base'
import type { Kv, KvEntry } from '@dwcp/core/consensus'
import { type DwcpNode, defineOperation, ROLES } from '@dwcp/core/internal'
import { type Clock, systemClock } from '@dwcp/interface'
import * as v from 'valibot'
import { gatewayError, tokenExpired } from '../errors.js'
import { findTenant } from '../http/tenant-gate.js'
import type { ApiCaller } from './api-caller.js'

const PREFIX = 'dwcp/tokens/'
/** A token is taken this long before it was made, as a certificate is. */
const EARLY_MS = 300_000
const TOKEN = /^dwcp_([a-zA-Z0-9][a-zA-Z0-9.-]{0,62})_[\w-]{43}$/
/** How long a caller waits for the group, if this member does not know its token. */
const GROUP_WAIT_MS = 2000
const YEAR_MS = 365 * 86_400_000

const Name = v.pipe(v.string(), v.regex(/^[a-zA-Z0-9][a-zA-Z0-9.-]{0,62}$/, 'write up to 63 letters, digits, dots or dashes'))
const Facts = {
  role: v.picklist(ROLES),
  tenant: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(63))),
  createdAt: v.string(),
  createdBy: v.optional(v.string()),
  expiresAt: v.optional(v.string()),
}
/** It is strict, so that a token which a later version has confined in some way is not valid here without its bounds. */
const Stored = v.pipe(v.string(), v.parseJson(), v.strictObject({ digest: v.string(), ...Facts }))

export const isOwnToken = (token: string): boolean => token.startsWith('dwcp_')

/** Adds `token.create`, `token.list` and `token.revoke` to a node, until the result is disposed. They need a group. */
export function addTokenOperations(node: DwcpNode, options: { readonly clock?: Clock } = {}): Disposable {
  checkObject('node', node, 'run')
  checkObject('options', options)
  const { clock = systemClock } = options
  const administer = { right: 'administer', role: 'admin' } as const
  return node.operations.add({
    'token.create': defineOperation({
      summary: 'Makes a token for the HTTP API. The store keeps only its digest, so it cannot be shown again.',
      ...administer,
      args: v.strictObject({
        name: Name,
        role: Facts.role,
        tenant: Facts.tenant,
        ttlMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(100 * YEAR_MS))),
      }),
      result: v.object({ name: Name, token: v.string(), ...Facts }),
      audited: ['name', 'role', 'tenant', 'ttlMs'],
      async handle({ name, role, tenant, ttlMs }, { signal, user }) {
        const kv = await storeOf(node, signal)
        if (tenant !== undefined && (await findTenant(node, tenant)) === undefined)
          throw gatewayError('ERR_GATEWAY_NOT_FOUND', `there is no tenant ${tenant}: declare it with dwcp apply`)
        const wrong = node.fleet.reportedProblems?.().find((one) => one.kind === 'clock' && one.node === node.id && !one.workload)
        if (wrong && ttlMs !== undefined)
          throw gatewayError('ERR_GATEWAY_BUSY', `${node.id} cannot tell when the token is to expire, since ${wrong.message}`)
        const token = `dwcp_${name}_${randomBytes(32).toString('base64url')}`
        const time = (afterMs: number): string => new Date(clock.nowMs() + afterMs).toISOString()
        const facts = { role, tenant, createdAt: time(0), createdBy: user, expiresAt: ttlMs === undefined ? undefined : time(ttlMs) }
        const key = PREFIX + name
        const steps = [{ put: key, value: JSON.stringify({ digest: hash('sha256', token), ...facts }) }]
        const { succeeded } = await kv.txn(steps, { if: [{ key, field: 'version', is: '=', to: 0 }], signal })
        if (!succeeded)
          throw gatewayError('ERR_GATEWAY_NAME_TAKEN', `there is a token "${name}" already: revoke it, or choose another name`)
        return { name, token, ...facts }
      },
    }),

    'token.list': defineOperation({
      summary: 'Lists the tokens, without their secrets.',
      ...administer,
      isChange: false,
      isRead: true,
      args: v.object({}),
      result: v.object({ tokens: v.array(v.object({ name: Name, ...Facts })) }),
      async handle(_args, { signal }) {
        const { entries } = await (await storeOf(node, signal)).range({ prefix: PREFIX }, { signal })
        const tokens = entries.flatMap((entry) => {
          const stored = storedOf(entry)
          return stored ? [{ name: entry.key.slice(PREFIX.length), ...v.parse(v.object(Facts), stored) }] : []
        })
        return { tokens }
      },
    }),

    'token.revoke': defineOperation({
      summary: 'Makes a token invalid on all nodes of the group.',
      ...administer,
      args: v.object({ name: Name }),
      result: v.null(),
      async preview({ name }, { signal }) {
        const entry = await (await storeOf(node, signal)).get(PREFIX + name, { signal })
        if (entry === undefined) throw gatewayError('ERR_GATEWAY_NOT_FOUND', `there is no token "${name}"`)
        return [`the token ${name} would be revoked`]
      },
      async handle({ name }, { signal }) {
        const deleted = await (await storeOf(node, signal)).delete(PREFIX + name, { signal })
        if (deleted === 0) throw gatewayError('ERR_GATEWAY_NOT_FOUND', `there is no token "${name}"`)
        return null
      },
    }),
  })
}

interface Found {
  readonly caller: ApiCaller
  readonly createdAt: string
  readonly expiresAt: string | undefined
}

/** Checks tokens against this member's own copy of the store, so that alerts and the kill switch work without a majority. */
export class TokenCheck {
  readonly #node: DwcpNode
  readonly #clock: Clock
  #kv: Kv | undefined
  /** The tokens that were shown since the store last changed. */
  #found: { readonly revision: number | undefined; readonly tokens: Map<string, Found> } = { revision: undefined, tokens: new Map() }

  constructor(node: DwcpNode, clock: Clock) {
    this.#node = node
    this.#clock = clock
    storeOf(node).then(
      (kv) => void (this.#kv ??= kv),
      () => undefined,
    )
  }

  /** @param onMiss - Runs before the group is asked, and may throw. @throws `ERR_GATEWAY_TOKEN`, `ERR_GATEWAY_BUSY` */
  async callerOf(token: string, onMiss: () => void): Promise<ApiCaller> {
    const revision = (await this.#kv?.status())?.revision
    if (revision !== this.#found.revision) this.#found = { revision, tokens: new Map() }
    const { tokens } = this.#found
    const found = tokens.get(token) ?? (await this.#find(token, onMiss))
    tokens.set(token, found)
    if (found.expiresAt !== undefined && !(Date.parse(found.expiresAt) > this.#clock.nowMs()))
      throw tokenExpired(`the token has expired at ${found.expiresAt}`)
    // A token that was made by a clock which was ahead would otherwise last longer by that much.
    if (found.expiresAt !== undefined && Date.parse(found.createdAt) > this.#clock.nowMs() + EARLY_MS)
      throw tokenExpired(`the token was made at ${found.createdAt}, so a clock was wrong or is wrong now: correct it, or replace the token`)
    return found.caller
  }

  async #find(token: string, onMiss: () => void): Promise<Found> {
    const name = TOKEN.exec(token)?.[1]
    const digest = hash('sha256', token)
    let stored = name === undefined ? undefined : storedOf(await this.#kv?.get(PREFIX + name, { stale: true }).catch(() => undefined))
    if (stored?.digest !== digest) {
      onMiss()
      // It may have been made on another member a moment ago.
      if (name !== undefined) stored = storedOf(await this.#askGroup(PREFIX + name))
    }
    if (stored?.digest !== digest) throw gatewayError('ERR_GATEWAY_TOKEN', 'the token is not known, or was revoked')
    return {
      caller: { user: `token:${name}`, role: stored.role, tenant: stored.tenant },
      createdAt: stored.createdAt,
      expiresAt: stored.expiresAt,
    }
  }

  async #askGroup(key: string): Promise<KvEntry | undefined> {
    const signal = AbortSignal.timeout(GROUP_WAIT_MS)
    try {
      this.#kv = await storeOf(this.#node, signal)
      return await this.#kv.get(key, { signal })
    } catch (cause) {
      if (!signal.aborted) throw gatewayError('ERR_GATEWAY_TOKEN', 'this node has no store with tokens: it needs a group', cause)
      throw gatewayError('ERR_GATEWAY_BUSY', 'this node does not know the token, and cannot ask a majority of its group', cause)
    }
  }
}

async function storeOf(node: DwcpNode, signal?: AbortSignal): Promise<Kv> {
  const kv = await unlessAborted(signal, node.kv)
  return kv.as((await kv.status(signal && { signal })).settings?.administrators ?? [])
}

function storedOf(entry: KvEntry | undefined): v.InferOutput<typeof Stored> | undefined {
  const parsed = entry && v.safeParse(Stored, Buffer.from(entry.value).toString())
  return parsed?.success ? parsed.output : undefined
}
