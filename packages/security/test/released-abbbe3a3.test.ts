// Commit abbbe3a3 was the first to note the group in an identity. The command's tests open the rest of its archive.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { invitedToGroup, readGroupSettings } from '../src/index.ts'

const ARCHIVE = join(import.meta.dirname, '../../cli/test/released/data-abbbe3a3.tar.br')

test('identities know their group, and who is still to be added to it', () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-released-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  execFileSync('tar', ['-x', '-C', home, './first', './second', './invited.json'], { input: brotliDecompressSync(readFileSync(ARCHIVE)) })
  const { atMs, members } = JSON.parse(readFileSync(join(home, 'invited.json'), 'utf8'))
  expect(readGroupSettings(join(home, 'first'))).toEqual({ members: ['first'] })
  expect(readGroupSettings(join(home, 'second'))).toEqual({ cluster: 'dwcp', members: [], join: '127.20.94.3:7440' })
  expect(invitedToGroup(join(home, 'first'), atMs)).toEqual([members[1].keyId])
})
