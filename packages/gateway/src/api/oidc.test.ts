import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { ManualClock } from '@dwcp/sim'
import { OAuth2Issuer } from 'oauth2-mock-server'
import { expect, onTestFinished, test } from 'vitest'
import { oidcCheck } from './oidc.ts'

async function startProvider() {
  const provider = new OAuth2Issuer()
  const state = { isDown: false, requests: 0, withdrawn: '' }
  const server = createServer((request, response) => {
    state.requests++
    const page = { issuer: provider.url, jwks_uri: `${provider.url}/keys` }
    const keys = provider.keys.toJSON().filter(({ kid }) => kid !== state.withdrawn)
    response.writeHead(state.isDown ? 503 : 200).end(JSON.stringify(request.url === '/keys' ? { keys } : page))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  provider.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const clock = new ManualClock(Date.now())
  /** Makes a key, and a token of it that lives for a week. */
  const sign = async (roles = ['dwcp:viewer']) => {
    const { kid } = await provider.keys.generate('ES256')
    const claims = { sub: 'ann', aud: 'dwcp', roles }
    const scopesOrTransform = (_: object, payload: object): void => void Object.assign(payload, claims)
    return { kid, token: await provider.buildToken({ kid, expiresIn: 604_800, scopesOrTransform }) }
  }
  return { state, clock, sign, check: oidcCheck({ issuer: provider.url, audience: 'dwcp' }, clock) }
}

test('a token of a key that the provider has just added is accepted', async () => {
  const { check, sign } = await startProvider()
  for (const _turn of ['before', 'after']) expect(await check((await sign()).token)).toMatchObject([{ user: 'oidc:ann' }])
})

test('the keys stay in use for a day while the provider is down, which is not asked for each token', async () => {
  const { check, clock, sign, state } = await startProvider()
  const { token } = await sign()
  await check(token)
  await sleep(1100)
  Object.assign(state, { isDown: true, requests: 0 })
  clock.jump(3_600_000)
  for (let count = 0; count < 20; count++) expect(await check(token)).toHaveLength(1)
  expect(state.requests).toBe(1)
  clock.jump(86_400_000)
  await expect(check(token)).rejects.toMatchObject({ code: 'ERR_GATEWAY_BUSY' })
})

test('a key that the provider has withdrawn stops working after ten minutes', async () => {
  const { check, clock, sign, state } = await startProvider()
  const { kid, token } = await sign()
  await sign()
  await check(token)
  await sleep(1100)
  state.withdrawn = kid
  clock.jump(601_000)
  await expect(check(token)).rejects.toMatchObject({ code: 'ERR_GATEWAY_TOKEN' })
})

test('the path of a group gives its role, that of a subgroup does not, and the refusal shows the claim', async () => {
  const { check, sign } = await startProvider()
  const group = await sign(['/dwcp:shop:admin'])
  const subgroup = await sign(['/team/dwcp:admin'])
  expect(await check(group.token)).toEqual([{ user: 'oidc:ann', role: 'admin', tenant: 'shop' }])
  await expect(check(subgroup.token)).rejects.toThrow('it is ["/team/dwcp:admin"]')
})
