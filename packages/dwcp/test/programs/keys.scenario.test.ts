// The keys and signatures that a class has drawn are the same wherever its state goes.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { DwcpNode } from '../../src/index.ts'
import { openStage } from '../client/stage.ts'
import { buildSource, exportOf } from './exports.ts'

const ES256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const ALGORITHMS = [
  ES256,
  { name: 'RSA-PSS', hash: 'SHA-256', saltLength: 32, modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1) },
  { name: 'Ed25519' },
]
const SOURCE = `export default class {
  static sleeps = SLEEPS
  pairs = []
  signatures = []
  async make(algorithm) {
    const pair = await crypto.subtle.generateKey(algorithm, false, ['sign', 'verify'])
    this.signatures.push(await this.sign(this.pairs.push(pair) - 1, algorithm))
    return crypto.subtle.exportKey('spki', pair.publicKey)
  }
  sign(index, algorithm, byte = 1) { return crypto.subtle.sign(algorithm, this.pairs[index].privateKey, Uint8Array.of(byte)) }
  signed() { return this.signatures }
}`

interface Signer {
  make(algorithm: object): ArrayBuffer
  sign(index: number, algorithm: object, byte?: number): ArrayBuffer
  signed(): ArrayBuffer[]
}

test.each([false, true])('keys outlast a replay, a move and an upgrade, and no export shows them (sleeps: %s)', async (sleeps) => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-keys-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const stage = openStage()
  const module = await buildSource(SOURCE, sleeps)
  const signerOn = (node: DwcpNode) => node.program<Signer>('signer', 'ann')
  const first = await stage.node('a', { dataDirectory: join(folder, 'first') })
  await first.run(module, { id: 'signer', durable: true })
  const publicKeys: ArrayBuffer[] = []
  for (const algorithm of ALGORITHMS) publicKeys.push(await signerOn(first).make(algorithm))
  const signatures = await signerOn(first).signed()
  const expectSame = async (node: DwcpNode): Promise<void> => {
    expect(await signerOn(node).signed()).toEqual(signatures)
    for (const [index, algorithm] of ALGORITHMS.entries()) {
      const key = await crypto.subtle.importKey('spki', publicKeys[index] ?? new ArrayBuffer(0), algorithm, false, ['verify'])
      expect(await crypto.subtle.verify(algorithm, key, await signerOn(node).sign(index, algorithm), Uint8Array.of(1))).toBe(true)
    }
  }

  // The files of a running node are what a crash leaves: the keys are in no checkpoint yet, and follow only from the log.
  cpSync(join(folder, 'first'), join(folder, 'copy'), { recursive: true, filter: (path) => !/\.sock$|lock$/.test(path) })
  const nonceOf = async (node: DwcpNode, byte: number) => Buffer.from(await signerOn(node).sign(0, ES256, byte)).toString('hex', 0, 32)
  const nonce = await nonceOf(first, 2)
  await first.close()
  const replayed = await stage.node('a', { dataDirectory: join(folder, 'copy') })
  // The copy draws the random bytes that the first has drawn, and must not sign other data with the same nonce.
  expect(await nonceOf(replayed, 3)).not.toBe(nonce)
  await expectSame(replayed)
  const other = await stage.node('b')
  await replayed.migrate('signer', other.address)
  await expectSame(other)
  await other.upgrade('signer', await buildSource(SOURCE.replace('pairs = []', 'pairs = []; added = 1'), sleeps))
  await expectSame(other)
  const opaque = { $opaque: 'CryptoKey' }
  const [line] = await exportOf(other, 'signer', 'ann')
  expect(line?.fields['pairs']).toEqual(ALGORITHMS.map(() => ({ publicKey: opaque, privateKey: opaque })))
})
