import { strictEqual } from 'node:assert'
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import Signer, { type Scheme } from './programs/classes/signer.js'
import { Stage } from './programs/stage.js'

/** So many share one call and one import of the key. */
const SIGNATURES = 20
const ITERATIONS = 100_000
const inNode = new Signer()

export const suite: Suite = {
  name: 'crypto',
  purpose: 'crypto.subtle in a class, beside the same code in Node.',
  tools: [],
  cases: async () => [
    signatureCase('RS256', generateKeyPairSync('rsa', { modulusLength: 2048 })),
    signatureCase('ES256', generateKeyPairSync('ec', { namedCurve: 'P-256' })),
    signatureCase('Ed25519', generateKeyPairSync('ed25519')),
    signerCase('PBKDF2', ['derive'], async (signer) => {
      const startedMs = performance.now()
      const bits = await signer.derive(ITERATIONS)
      const derive = performance.now() - startedMs
      strictEqual(bits, await inNode.derive(ITERATIONS))
      return { derive }
    }),
  ],
}

function signatureCase(scheme: Scheme, { privateKey, publicKey }: Record<'privateKey' | 'publicKey', KeyObject>): Case {
  const pkcs8 = privateKey.export({ type: 'pkcs8', format: 'der' })
  const spki = publicKey.export({ type: 'spki', format: 'der' })
  return signerCase(scheme, ['sign', 'verify'], async (signer) => {
    const startedMs = performance.now()
    const signatures = await signer.sign(scheme, pkcs8, SIGNATURES)
    const signedMs = performance.now()
    await signer.verify(scheme, spki, signatures)
    const verifiedMs = performance.now()
    await inNode.verify(scheme, spki, signatures)
    return { sign: (signedMs - startedMs) / SIGNATURES, verify: (verifiedMs - signedMs) / SIGNATURES }
  })
}

function signerCase(name: string, metrics: readonly string[], measure: (signer: Signer) => Promise<Measurement>): Case {
  return {
    name,
    metrics: metrics.map((metric) => ({ name: metric, unit: 'ms', better: 'lower', exact: false })),
    runs: 5,
    // V8 optimizes the engine only after some time of work, and a run of signatures takes milliseconds.
    warmups: metrics.includes('sign') ? 150 : 2,
    async open() {
      const stage = new Stage()
      const inClass = (await stage.client(await stage.node('signer'))).program<Signer>('store')
      return {
        data: { kind: 'one message or salt', bytes: 200 },
        contenders: [
          { name: 'class', ours: true, run: () => measure(inClass) },
          { name: 'Node', ours: false, run: () => measure(inNode) },
        ],
        [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
      }
    },
  }
}
