import { createPublicKey, verify } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { authoritySigner, createAuthority } from '../src/index.ts'

test('an authority signs orders with the key that the group knows, also after a rotation, and nothing else', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-signer-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  await expect(authoritySigner(directory, [])).rejects.toMatchObject({ code: 'ERR_SECURITY_MISSING' })
  const authority = await createAuthority(directory, { cluster: 'lab' })
  const key = createPublicKey(authority.certificates().join(''))
  await authority.rotate()
  const sign = await authoritySigner(directory, [key.export({ type: 'spki', format: 'der' }).toString('base64')])
  const order = Buffer.from('\0\x0fdwcp pbft order and the rest')
  expect(verify(null, order, key, sign?.(order) ?? Buffer.alloc(0))).toBe(true)
  expect(() => sign?.(Buffer.from('a certificate'))).toThrow(RangeError)
  expect(await authoritySigner(directory, [])).toBeUndefined()
})
