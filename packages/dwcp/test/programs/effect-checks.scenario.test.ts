import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { openStage } from '../client/stage.ts'

test('a class does not move to a node that lacks a host for which it waits', { timeout: 120_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-effects-'))
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => {
    server.close().closeAllConnections()
    rmSync(folder, { recursive: true })
  })
  const asked = new Promise((resolve) => server.once('request', resolve))
  writeFileSync(join(folder, 'payer.ts'), 'export default class { pay(url: string) { fetch(url).catch(() => {}) } }')
  const module = await buildProgram(join(folder, 'payer.ts'))
  const stage = openStage()
  const a = await stage.node('a', { allowFetch: ['127.0.0.1'] })
  const b = await stage.node('b', { join: [a.address] })
  const c = await stage.node('c', { join: [a.address], allowFetch: ['127.0.0.1'] })
  await expect.poll(() => [b, c].every(({ id }) => a.fleet.supports(id, 'jobs')), { timeout: 60_000 }).toBe(true)
  await a.run(module, { id: 'payer' })
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await a.programs.call({ workload: 'payer' }, 'pay', [`${origin}/pay`])
  await asked

  await expect(a.migrate('payer', 'b')).rejects.toThrow(`payer fetches from ${origin}, which that node's --allow-fetch lacks`)
  expect(b.handOvers.whyEffectsFail('payer', a.handOvers.effectsOf('payer'))).toContain(origin)
  expect(b.handOvers.whyEffectsFail('payer', [{ kind: 'function', name: 'mail' }])).toContain('calls the function "mail"')
  expect(await a.migrate('payer', 'auto')).toMatchObject({ to: 'c' })
})
