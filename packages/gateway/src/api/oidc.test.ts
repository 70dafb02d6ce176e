import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { systemClock } from '@dwcp/interface'
import { OAuth2Issuer } from 'oauth2-mock-server'
import { expect, onTestFinished, test } from 'vitest'
import { oidcCheck } from './oidc.ts'

test('a token of a key that the provider has just added is accepted', async () => {
  const provider = new OAuth2Issuer()
  const server = createServer((request, response) => {
    const page = { issuer: provider.url, jwks_uri: `${provider.url}/keys` }
    response.end(JSON.stringify(request.url === '/keys' ? { keys: provider.keys.toJSON() } : page))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  provider.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const check = oidcCheck({ issuer: provider.url, audience: 'dwcp' }, systemClock)
  for (const sub of ['before', 'after']) {
    const { kid } = await provider.keys.generate('ES256')
    const claims = { sub, aud: 'dwcp', roles: ['dwcp:viewer'] }
    const token = await provider.buildToken({ kid, scopesOrTransform: (_, payload) => void Object.assign(payload, claims) })
    expect(await check(token)).toMatchObject([{ user: `oidc:${sub}` }])
  }
})
