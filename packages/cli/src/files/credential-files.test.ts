import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { followCredentials } from './credential-files.ts'

const REQUEST = 'req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=a'.split(' ')

test('files that change while they are read are read again before they are used', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-credentials-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const path = join(home, 'pair.pem')
  const [first, passing, last] = [1, 2, 3].map((lines) => execFileSync('openssl', REQUEST, { stdio: 'pipe' }) + '\n'.repeat(lines))
  writeFileSync(path, String(first))
  const read = async () => {
    const text = readFileSync(path, 'utf8')
    if (text === passing) writeFileSync(path, String(last))
    return { cert: text, key: text }
  }
  const taken: string[] = []
  const files = await followCredentials([path], read, { lookMs: 5, check: ({ cert }) => taken.push(cert) })
  writeFileSync(path, String(passing))
  await expect.poll(() => files.credentials().cert).toBe(last)
  expect(taken).toEqual([last])
})
