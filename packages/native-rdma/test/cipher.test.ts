import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const ADDON = join(import.meta.dirname, '../build/Release/dwcp_native.node')
const READ_REASON = `const loaded = { exports: {} }
process.dlopen(loaded, ${JSON.stringify(ADDON)})
console.log(loaded.exports.library('seal').reason)`

test.skipIf(!existsSync(ADDON))('an audited library encrypts, also if DWCP_CIPHER is set', () => {
  const reasonWith = (cipher: string): string =>
    execFileSync(process.execPath, ['-e', READ_REASON], { env: { ...process.env, DWCP_CIPHER: cipher }, encoding: 'utf8' })
  expect(reasonWith('')).toContain('OpenSSL 3')
  expect(reasonWith('vaes')).toBe(reasonWith(''))
})
