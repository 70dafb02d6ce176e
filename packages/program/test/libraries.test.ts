import { expect, test } from 'vitest'
import {
  decodeEffects,
  decodeHttpResponse,
  encodeEffectResult,
  encodeEffectsPoll,
  encodeHttpRequest,
  encodeResult,
} from '../src/internal-wire.ts'
import { buildClass, Host } from './host.ts'

const module = await buildClass('libraries')

async function post(host: Host, path: string, body: string | FormData): Promise<unknown> {
  const request = new Request(`http://a${path}`, { method: 'POST', body })
  const sent = { method: 'POST', url: request.url, headers: [...request.headers], body: new Uint8Array(await request.arrayBuffer()) }
  return JSON.parse(Buffer.from(decodeHttpResponse(host.ask(encodeHttpRequest(sent))).body).toString())
}

test('zod, immer and hono work, also after an upgrade', async () => {
  const host = new Host(module)
  expect(await post(host, '/say', '{"text":"a"}')).toEqual(['a'])
  const refusal = { name: 'ZodError', message: expect.stringContaining('Too big'), stack: expect.stringMatching(/at say \(libraries\.ts:/) }
  expect(() => host.call('say', { text: 'too long' })).toThrow(expect.objectContaining(refusal))
  expect(await post(host.upgrade(module), '/say', '{"text":"b"}')).toEqual(['a', 'b'])
})

test('a program reads the forms that Node writes', async () => {
  const form = new FormData()
  form.set('name', 'ä\r\n\r\n--')
  form.set('file', new Blob([Uint8Array.of(0, 200, 13, 10)]), 'ö.bin')
  expect(await post(new Host(module), '/form', form)).toEqual(['ä\r\n\r\n--', ['ö.bin', [0, 200, 13, 10]]])
})

test('Node reads the forms that a program writes, and a signal ends a fetch', async () => {
  const host = new Host(module)
  const uploaded = host.begin('upload')
  const [effect] = decodeEffects(host.ask(encodeEffectsPoll(0)))
  if (effect?.kind !== 'fetch') throw new Error('there is no fetch')
  const form = await new Response(Buffer.from(effect.body), { headers: effect.headers }).formData()
  expect([form.get('a'), form.get('file')]).toMatchObject(['ä', { name: 'b".txt', size: 1 }])
  host.pass(50)
  const [cancel] = decodeEffects(host.ask(encodeEffectsPoll(effect.id)))
  expect(cancel).toMatchObject({ name: '_dwcp.cancel', args: [effect.stream] })
  host.ask(encodeEffectResult(cancel?.id ?? 0, encodeResult(undefined)))
  expect([uploaded(), host.exports.busy()]).toEqual(['TimeoutError', 0])
})

test('streams and crypto.subtle work', () => {
  const host = new Host(module)
  expect([host.call('shout', 'grüß'), host.call('digest')]).toEqual(['GRÜSS', 0xca])
})
