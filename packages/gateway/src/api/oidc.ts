import { isRecord, messageOf, sleep } from '@dwcp/base'
import { ROLES, type Role } from '@dwcp/core/internal'
import { type Clock, systemClock } from '@dwcp/interface'
import { createLocalJWKSet, errors, type JWTVerifyGetKey, jwtVerify } from 'jose'
import { gatewayError, tokenExpired } from '../errors.js'
import { isLoopback } from '../http/own-site.js'
import { type ApiCaller, type HeldRoles, isAtLeast } from './api-caller.js'

/** Which tokens of an OpenID Connect provider the API accepts. */
export interface OidcOptions {
  /** The provider's URL, exactly as its tokens have it in `iss`. It needs HTTPS beyond loopback. */
  readonly issuer: string
  /** What a token must have in `aud`. */
  readonly audience: string
  /** The claim with the roles, such as `groups` or `realm_access.roles`. They are written `dwcp:deployer`, or `dwcp:shop:deployer` for a tenant. @defaultValue `'roles'` */
  readonly rolesClaim?: string
}

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519']
const TIMEOUT_MS = 5000
/** An unknown key makes the node read the provider's keys again, but forged tokens must not make it do so more often than this. */
const COOLDOWN_MS = 1000
/** The keys are read again after this time, so that one which the provider has withdrawn stops working. */
const FRESH_MS = 600_000
/** While the provider is down, its last keys stay in use for a day, and it is asked again twice a minute. */
const KEPT_MS = 86_400_000
const RETRY_MS = 30_000

/** Gives the check of a provider's tokens. The provider is first asked when a token comes. @throws RangeError */
export function oidcCheck({ issuer, audience, rolesClaim = 'roles' }: OidcOptions, clock: Clock): (token: string) => Promise<HeldRoles> {
  const page = secureUrl(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`)
  if (audience === '') throw new RangeError('the audience of OIDC tokens must not be empty')
  let known: { readonly keyIn: JWTVerifyGetKey; readonly readMs: number } | undefined
  let failedMs = Number.NEGATIVE_INFINITY
  let reading: Promise<JWTVerifyGetKey> | undefined
  let cooled: Promise<unknown> = Promise.resolve()
  const fetchKeys = async (): Promise<JWTVerifyGetKey> => {
    const found = await fetchJson(page)
    if (found?.issuer !== issuer) throw new Error(`${page.href} does not describe this issuer`)
    known = { keyIn: createLocalJWKSet(await fetchJson(secureUrl(String(found.jwks_uri)))), readMs: clock.monotonicMs() }
    return known.keyIn
  }
  /** All who ask within the cooldown share one reading, also one that has failed. */
  const read = (): Promise<JWTVerifyGetKey> => {
    if (reading !== undefined) return reading
    reading = fetchKeys()
    cooled = reading
      .catch(() => (failedMs = clock.monotonicMs()))
      .then(() => sleep(systemClock, COOLDOWN_MS))
      .then(() => (reading = undefined))
    return reading
  }
  const keyOf: JWTVerifyGetKey = async (...token) => {
    const ageMs = clock.monotonicMs() - (known?.readMs ?? Number.NEGATIVE_INFINITY)
    if (known === undefined || ageMs > KEPT_MS) return (await read())(...token)
    const isDown = failedMs > known.readMs
    if (ageMs > FRESH_MS && (!isDown || clock.monotonicMs() - failedMs > RETRY_MS)) {
      const renewed = read().catch(() => undefined)
      // Nobody waits twice for a provider that is down.
      if (!isDown) await renewed
    }
    try {
      return await known.keyIn(...token)
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error
      // The provider may have rotated its keys since they were read.
      await cooled
      return (await read())(...token)
    }
  }
  return async (token) => {
    const checks = { issuer, audience, algorithms: ALGORITHMS, requiredClaims: ['exp', 'sub'], clockTolerance: 5 }
    const { payload } = await jwtVerify(token, keyOf, { ...checks, currentDate: new Date(clock.nowMs()) }).catch((cause: unknown) => {
      if (cause instanceof errors.JWTExpired) throw tokenExpired('the OIDC token has expired')
      if (cause instanceof errors.JOSEError && !/_(TIMEOUT|GENERIC|JWKS_INVALID)$/.test(cause.code))
        throw gatewayError('ERR_GATEWAY_TOKEN', `the OIDC token is refused: ${cause.message}`)
      throw gatewayError('ERR_GATEWAY_BUSY', `the keys of ${issuer} cannot be read: ${messageOf(cause)}`, cause)
    })
    // The name of a claim may itself have dots, as a URL does.
    const claim = payload[rolesClaim] ?? rolesClaim.split('.').reduce<unknown>((at, key) => (isRecord(at) ? at[key] : undefined), payload)
    const listed: readonly unknown[] = Array.isArray(claim) ? claim : typeof claim === 'string' ? claim.split(' ') : []
    // Keycloak writes a group as its path. A subgroup gives no role, since the owner of any group could make one.
    const names = listed.map((name) => (typeof name === 'string' ? name.replace(/^\//, '') : ''))
    const roleIn = (prefix: string): Role | undefined => ROLES.findLast((each) => names.includes(`${prefix}:${each}`))
    const tenants = new Set(names.flatMap((name) => /^dwcp:([\w.-]+):\w+$/.exec(name)?.[1] ?? []))
    const inFleet = roleIn('dwcp')
    const [first, ...further] = [undefined, ...tenants].flatMap((tenant): ApiCaller[] => {
      const role = tenant === undefined ? inFleet : roleIn(`dwcp:${tenant}`)
      const addsNothing = role === undefined || (tenant !== undefined && inFleet !== undefined && isAtLeast({ role: inFleet }, role))
      return addsNothing ? [] : [{ user: `oidc:${payload.sub}`, role, tenant }]
    })
    if (first === undefined)
      throw gatewayError(
        'ERR_GATEWAY_FORBIDDEN',
        `the claim "${rolesClaim}" of the token has no role, such as dwcp:viewer: it is ${JSON.stringify(claim)?.slice(0, 200) ?? 'missing'}`,
      )
    return [first, ...further]
  }
}

async function fetchJson(url: URL): Promise<ReturnType<typeof JSON.parse>> {
  const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(TIMEOUT_MS) })
  if (response.ok) return response.json()
  await response.body?.cancel()
  throw new Error(`${url.href} has answered with the status ${response.status}`)
}

function secureUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback(url.hostname.replace(/^\[|\]$/g, '')))) return url
  throw new RangeError(`an OIDC provider needs a URL with https, or with http on loopback, not ${text}`)
}
