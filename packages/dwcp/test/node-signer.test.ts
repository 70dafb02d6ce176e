import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type SignedItem, type Signer, systemClock, type TlsCredentials } from '@dwcp/interface'
import { foundCluster, openIdentity, openTrustStore } from '@dwcp/security'
import { SeededRandom } from '@dwcp/sim'
import { afterAll, expect, it } from 'vitest'
import { nodeSigner } from '../src/certificates/node-signer.ts'

const folder = mkdtempSync(join(tmpdir(), 'dwcp-signer-'))
afterAll(() => rmSync(folder, { recursive: true }))
const read = (file: string): string => readFileSync(join(folder, file), 'utf8')

function issue(name: string, { by = 'root', key = 'ed25519', isAuthority = false } = {}): TlsCredentials {
  const issuer = by === name ? '' : ` -CA ${by}.pem -CAkey ${by}.key`
  const request = `req -x509 -nodes -newkey ${key} -keyout ${name}.key -out ${name}.pem -subj /CN=${name}`
  execFileSync('openssl', `${request} -addext basicConstraints=CA:${isAuthority}${issuer}`.split(' '), { cwd: folder, stdio: 'ignore' })
  return { key: read(`${name}.key`), cert: read(`${name}.pem`) + read(`${by}.pem`), ca: read('root.pem') }
}

const signerOf = (options: Parameters<typeof nodeSigner>[0]): Signer => nodeSigner(options) as Signer
async function signed(signer: string, options: Parameters<typeof nodeSigner>[0]): Promise<SignedItem> {
  const message = Uint8Array.of(1)
  return { signer, domain: 'test', message, signature: await signerOf(options).sign('test', message) }
}

issue('root', { by: 'root', isAuthority: true })
const tls = issue('v')
const verifier = signerOf({ tls })

it('has no signer without TLS', () => expect(nodeSigner({})).toBeUndefined())

it.each(['ed25519', 'ed448', 'ec -pkeyopt ec_paramgen_curve:P-256', 'rsa:1024', 'rsa-pss:1024'])(
  'binds signer, domain and message with a key of %s',
  async (key) => {
    const item = await signed('a', { tls: issue('a', { key }) })
    const changed = [{ signer: 'v' }, { domain: 'other' }, { message: Uint8Array.of(2) }].map((change) => ({ ...item, ...change }))
    expect(await verifier.verify([item, ...changed])).toEqual([true, false, false, false])
  },
)

it('follows a chain through an authority, but not through a node or to another root', async () => {
  issue('middle', { isAuthority: true })
  const items = await Promise.all(['middle', 'v', 'a'].map((by) => signed('a', { tls: issue('a', { by }) })))
  expect(await verifier.verify(items)).toEqual([true, false, false])
})

it('stops accepting a certificate when it expires', async () => {
  let nowMs = Date.now()
  const later = signerOf({ tls, clock: { ...systemClock, nowMs: () => nowMs } })
  const item = await signed('v', { tls })
  expect(await later.verify([item])).toEqual([true])
  nowMs += 365 * 86_400_000
  expect(await later.verify([item])).toEqual([false])
})

it('signs as its identity does if it has a trust store, which decides on certificates too', async () => {
  const home = join(folder, 'op')
  await foundCluster(home, { cluster: 'lab', nodeId: 'op' })
  using identity = await openIdentity(home)
  using trust = await openTrustStore(home)
  const short = await signed('op', { tls: identity, trust })
  const long = await signed('op', { tls: identity })
  expect(short.signature).toEqual(await identity.sign(short.domain, short.message))
  const signer = signerOf({ tls: identity, trust })
  expect(await signer.verify([short, long, { ...short, signer: 'other' }])).toEqual([true, true, false])
  await trust.revoke('op')
  expect(await signer.verify([long])).toEqual([false])
})

it('refuses mutated signatures', { timeout: 1_800_000 }, async () => {
  const random = new SeededRandom(Number(process.env['DWCP_SEED'] ?? 1))
  const item = await signed('v', { tls })
  const mutant = (): SignedItem => {
    const at = random.uint32() % item.signature.length
    const signature = random.chance(0.5) ? item.signature.subarray(0, at) : item.signature.with(at, random.uint32())
    // A mutant may still mean the same certificate, so it is offered for another message.
    return { ...item, message: Uint8Array.of(2), signature }
  }
  for (let left = process.env['DWCP_WHOLE'] === '1' ? 1_000_000 : 200; left > 0; left -= 100)
    expect(await verifier.verify(Array.from({ length: 100 }, mutant))).not.toContain(true)
})
