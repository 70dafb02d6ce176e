import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readText } from './text-files.ts'

const PEM = '-----BEGIN CERTIFICATE REQUEST-----\nMIGLMD8C\n-----END CERTIFICATE REQUEST-----\n'

test.each([
  ['by an editor of Windows', Buffer.from(`\uFEFF${PEM.replaceAll('\n', '\r\n')}`)],
  ['by a shell of Windows', Buffer.from(`\uFEFF${PEM}`, 'utf16le')],
  ['with blanks at the ends of lines', Buffer.from(PEM.replaceAll('\n', ' \t\n'))],
  ['with line ends of old Macs', Buffer.from(PEM.replaceAll('\n', '\r'))],
])('a request that was saved %s is the same', async (_, bytes) => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-text-'))
  try {
    await writeFile(join(directory, 'request'), bytes)
    expect(await readText(join(directory, 'request'), '<file>')).toBe(PEM)
  } finally {
    await rm(directory, { recursive: true })
  }
})
