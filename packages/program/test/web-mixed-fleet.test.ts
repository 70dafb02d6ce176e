// A class that a release built is upgraded to one that is built today. `npm run test:released` runs this.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { buildText, Host } from './host.ts'
import type { Loose } from './web/draw.ts'
import { STORING } from './web/stored.ts'

const THIRD_RELEASE = process.env['DWCP_THIRD_RELEASE'] ?? ''
/** 3.2.0 exports keys in no standard form. */
const RELEASES = { 'the last release': process.env['DWCP_RELEASED'] ?? '', '3.2.0': process.env['DWCP_FIFTH_RELEASE'] ?? '' }

async function buildBy(release: string, text: string): Promise<Uint8Array> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp released '))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'main.ts'), text)
  const { buildProgram } = await import(pathToFileURL(join(release, 'packages/program/dist/index.js')).href)
  return buildProgram(join(folder, 'main.ts'))
}

test.skipIf(THIRD_RELEASE === '')('URLs, queries and headers in the heap of a released program are carried', async () => {
  const former = new Host(await buildBy(THIRD_RELEASE, STORING))
  former.call('fill')
  expect(former.upgrade(await buildText(STORING)).call('read')).toEqual(['https://a/b?c=1#d', '1', ['1', 'ä b'], ['a=1', 'b=2'], 'b', true])
})

test.for(Object.entries(RELEASES))(
  'the keys of a program of %s, and the bytes that it has exported, work after an upgrade and back',
  async ([_name, release], { skip }) => {
    skip(release === '')
    const text = await readFile(new URL('classes/keys.ts', import.meta.url), 'utf8')
    const released = await buildBy(release, text)
    const today = await buildText(text)
    const data = new Uint8Array(16)
    let host = new Host(released)
    const call = (...values: unknown[]): Loose => Object(host.call('subtle', ...values)).result
    const signers = [
      { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' },
      { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-384', modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1) },
    ].map((algorithm) => {
      const { privateKey, publicKey } = call('generateKey', algorithm, true, ['sign', 'verify'])
      const pkcs8 = call('exportKey', 'pkcs8', privateKey)
      const spki = call('exportKey', 'spki', publicKey)
      return { algorithm, privateKey, publicKey, pkcs8, spki, signature: call('sign', algorithm, privateKey, data) }
    })
    const gcm = { name: 'aes-gcm', length: 128, iv: new Uint8Array(8) }
    const wrapping = call('generateKey', gcm, true, ['wrapKey', 'unwrapKey'])
    const wrapped = call('wrapKey', 'raw', wrapping, wrapping, gcm)
    for (const module of [today, released]) {
      host = host.upgrade(module)
      expect(call('wrapKey', 'raw', call('unwrapKey', 'raw', wrapped, wrapping, gcm, gcm, true, ['encrypt']), wrapping, gcm)).toEqual(
        wrapped,
      )
      for (const { algorithm, pkcs8, spki, ...signer } of signers) {
        const privateKeys = [signer.privateKey, call('importKey', 'pkcs8', pkcs8, algorithm, true, ['sign'])]
        const signatures = [signer.signature, ...privateKeys.map((key) => call('sign', algorithm, key, data))]
        for (const key of [signer.publicKey, call('importKey', 'spki', spki, algorithm, true, ['verify'])])
          expect(signatures.map((signature) => call('verify', algorithm, key, signature, data))).toEqual([true, true, true])
      }
    }
  },
)
