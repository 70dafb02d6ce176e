// A class verifies, with jose, the ID tokens that a real OpenID provider gives to a user who logs in.
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import Provider from 'oidc-provider'
import { expect, onTestFinished, test } from 'vitest'
import { openStage } from '../client/stage.ts'
import type Door from './door.ts'

const ALGORITHMS = ['RS256', 'PS256', 'ES256', 'EdDSA'] as const
/** Nobody goes there, since the token is read from the redirect. */
const BACK = 'https://127.0.0.1/back'

/** It has one client for each algorithm, under that name. */
async function startProvider(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const pairs = [
    generateKeyPairSync('rsa', { modulusLength: 2048 }),
    generateKeyPairSync('ec', { namedCurve: 'P-256' }),
    generateKeyPairSync('ed25519'),
  ]
  const provider = new Provider(issuer, {
    jwks: { keys: pairs.map(({ privateKey }) => privateKey.export({ format: 'jwk' })) },
    enabledJWA: { idTokenSigningAlgValues: [...ALGORITHMS] },
    clients: ALGORITHMS.map((algorithm) => ({
      client_id: algorithm,
      id_token_signed_response_alg: algorithm,
      redirect_uris: [BACK],
      response_types: ['id_token'],
      grant_types: ['implicit'],
      token_endpoint_auth_method: 'none',
    })),
  })
  const serve = provider.callback()
  server.on('request', (request, response) => void serve(request, response))
  return issuer
}

/** Goes through the provider's pages as a browser does. */
async function logIn(issuer: string, client: string, user: string): Promise<string> {
  const cookies = new Map<string, string>()
  const query = new URLSearchParams({ client_id: client, response_type: 'id_token', scope: 'openid', nonce: 'n', redirect_uri: BACK })
  const forms = [{ prompt: 'login', login: user, password: 'any' }, { prompt: 'consent' }]
  let url = new URL(`/auth?${String(query)}`, issuer)
  while (url.origin === issuer) {
    const form = url.pathname.startsWith('/interaction/') && { method: 'POST', body: new URLSearchParams(Object(forms.shift())) }
    const response = await fetch(url, { ...form, redirect: 'manual', headers: { cookie: [...cookies.values()].join('; ') } })
    expect(response.status, await response.text()).toBe(303)
    for (const cookie of response.headers.getSetCookie()) cookies.set(cookie.replace(/=.*/, ''), cookie.replace(/;.*/, ''))
    url = new URL(response.headers.get('location') ?? '', issuer)
  }
  return new URLSearchParams(url.hash.slice(1)).get('id_token') ?? url.hash
}

test('a class takes the tokens of a provider, and refuses one that is changed or meant for another client', async () => {
  const issuer = await startProvider()
  const node = await openStage().node('a', { allowFetch: ['127.0.0.1'] })
  const warnings: string[] = []
  const module = await buildProgram(join(import.meta.dirname, 'door.ts'), { onWarning: (warning) => warnings.push(warning) })
  expect(warnings).toEqual([])
  await node.run(module, { id: 'door', durable: true })
  const door = node.program<Door>('door')
  for (const algorithm of ALGORITHMS) {
    const token = await logIn(issuer, algorithm, 'ann')
    const [head = '', claims = '', signature] = token.split('.')
    expect(JSON.parse(Buffer.from(head, 'base64url').toString())).toMatchObject({ alg: algorithm })
    expect(await door.enter(issuer, algorithm, token)).toMatchObject({ sub: 'ann', iss: issuer })
    await expect(door.enter(issuer, 'other', token)).rejects.toMatchObject({ name: 'JWTClaimValidationFailed' })
    const changed = Buffer.from(Buffer.from(claims, 'base64url').toString().replace('"ann"', '"bob"')).toString('base64url')
    await expect(door.enter(issuer, algorithm, `${head}.${changed}.${signature}`)).rejects.toMatchObject({
      name: 'JWSSignatureVerificationFailed',
    })
  }
})
