import { isRecord, messageOf, sleep } from '@dwcp/base'
import { ROLES, type Role } from '@dwcp/core'
import { type Clock, systemClock } from '@dwcp/interface'
import { createRemoteJWKSet, errors, type JWTVerifyGetKey, jwtVerify } from 'jose'
import { gatewayError } from '../errors.js'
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

/** Gives the check of a provider's tokens. The provider is first asked when a token comes. @throws RangeError */
export function oidcCheck({ issuer, audience, rolesClaim = 'roles' }: OidcOptions, clock: Clock): (token: string) => Promise<HeldRoles> {
  const page = secureUrl(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`)
  if (audience === '') throw new RangeError('the audience of OIDC tokens must not be empty')
  let keys: Promise<ReturnType<typeof createRemoteJWKSet>> | undefined
  const discover = async (): Promise<ReturnType<typeof createRemoteJWKSet>> => {
    const response = await fetch(page, { redirect: 'error', signal: AbortSignal.timeout(TIMEOUT_MS) })
    const found: unknown = await response.json()
    if (!isRecord(found) || found['issuer'] !== issuer) throw new Error(`${page.href} does not describe this issuer`)
    return createRemoteJWKSet(secureUrl(String(found['jwks_uri'])), { timeoutDuration: TIMEOUT_MS, cooldownDuration: COOLDOWN_MS })
  }
  const keyOf: JWTVerifyGetKey = async (...token) => {
    keys ??= discover().catch((error: unknown) => {
      clock.after(1000, () => void (keys = undefined))
      throw error
    })
    const keyIn = await keys
    const mayBeStale = keyIn.coolingDown
    return keyIn(...token).catch(async (error: unknown) => {
      if (!(mayBeStale && error instanceof errors.JWKSNoMatchingKey)) throw error
      // The provider may have rotated its keys since they were read.
      await sleep(systemClock, COOLDOWN_MS + 10)
      return keyIn(...token)
    })
  }
  return async (token) => {
    const checks = { issuer, audience, algorithms: ALGORITHMS, requiredClaims: ['exp', 'sub'], clockTolerance: 5 }
    const { payload } = await jwtVerify(token, keyOf, { ...checks, currentDate: new Date(clock.nowMs()) }).catch((cause: unknown) => {
      if (cause instanceof errors.JOSEError && !/_(TIMEOUT|GENERIC|JWKS_INVALID)$/.test(cause.code))
        throw gatewayError('ERR_GATEWAY_TOKEN', `the OIDC token is refused: ${cause.message}`)
      throw gatewayError('ERR_GATEWAY_BUSY', `the keys of ${issuer} cannot be read: ${messageOf(cause)}`, cause)
    })
    // The name of a claim may itself have dots, as a URL does.
    const claim = payload[rolesClaim] ?? rolesClaim.split('.').reduce<unknown>((at, key) => (isRecord(at) ? at[key] : undefined), payload)
    const names: readonly unknown[] = Array.isArray(claim) ? claim : typeof claim === 'string' ? claim.split(' ') : []
    const roleIn = (prefix: string): Role | undefined => ROLES.findLast((each) => names.includes(`${prefix}:${each}`))
    const tenants = new Set(names.flatMap((name) => /^dwcp:([\w.-]+):\w+$/.exec(String(name))?.[1] ?? []))
    const inFleet = roleIn('dwcp')
    const [first, ...further] = [undefined, ...tenants].flatMap((tenant): ApiCaller[] => {
      const role = tenant === undefined ? inFleet : roleIn(`dwcp:${tenant}`)
      const addsNothing = role === undefined || (tenant !== undefined && inFleet !== undefined && isAtLeast({ role: inFleet }, role))
      return addsNothing ? [] : [{ user: `oidc:${payload.sub}`, role, tenant }]
    })
    if (first === undefined)
      throw gatewayError('ERR_GATEWAY_FORBIDDEN', `the claim "${rolesClaim}" of the token has no role, such as dwcp:viewer`)
    return [first, ...further]
  }
}

function secureUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback(url.hostname.replace(/^\[|\]$/g, '')))) return url
  throw new RangeError(`an OIDC provider needs a URL with https, or with http on loopback, not ${text}`)
}
