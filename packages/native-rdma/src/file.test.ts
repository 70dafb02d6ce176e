import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadAddon } from './addon/addon.ts'
import { openSyncWriter, type SyncWriter } from './file.ts'

function open(): SyncWriter {
  const writer = openSyncWriter()
  if (!writer) throw new Error('no writer')
  onTestFinished(() => writer.close())
  return writer
}

function temporaryFile(): { readonly path: string; readonly file: number } {
  const directory = mkdtempSync(join(tmpdir(), 'writer-'))
  const path = join(directory, 'file')
  const file = openSync(path, 'w')
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return { path, file }
}

describe.skipIf('problem' in loadAddon())('a writer', () => {
  test('puts bytes where they belong, also once their file is closed here', async () => {
    const writer = open()
    const { file, path } = temporaryFile()
    const large = new Uint8Array(3_000_000).fill(7)
    await writer.write(file, large, 3)
    const last = writer.write(file, Uint8Array.of(1, 2, 3), 0)
    closeSync(file)
    await last
    expect(Buffer.compare(readFileSync(path), Buffer.concat([Uint8Array.of(1, 2, 3), large]))).toBe(0)
  })

  test('says what the system refuses, and goes on', async () => {
    const writer = open()
    const { file, path } = temporaryFile()
    const reading = openSync(path, 'r')
    await expect(writer.write(reading, new Uint8Array(1), 0)).rejects.toMatchObject({ code: 'EBADF' })
    closeSync(reading)
    await expect(writer.write(reading, new Uint8Array(1), 0)).rejects.toMatchObject({ code: 'EBADF' })
    await writer.write(file, Uint8Array.of(9), 0)
    closeSync(file)
    expect([...readFileSync(path)]).toEqual([9])
  })

  test('tells each of several writers only the end of its own write, also after another was closed in the middle of one', async () => {
    const { file, path } = temporaryFile()
    const closing = open()
    const cut = closing.write(file, Uint8Array.of(1), 0)
    closing.close()
    await expect(cut).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
    const fill = async (writer: SyncWriter, first: number): Promise<void> => {
      for (let at = first; at < 40; at += 2) await writer.write(file, Uint8Array.of(at), at)
    }
    await Promise.all([fill(open(), 0), fill(open(), 1)])
    closeSync(file)
    expect([...readFileSync(path)]).toEqual(Array.from({ length: 40 }, (_, at) => at))
  })

  test('takes one write at a time, and none once it is closed', async () => {
    const writer = open()
    const { file } = temporaryFile()
    const first = writer.write(file, new Uint8Array(1), 0)
    await expect(writer.write(file, new Uint8Array(1), 0)).rejects.toThrow(TypeError)
    await first
    writer.close()
    writer.close()
    await expect(writer.write(file, new Uint8Array(1), 0)).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
    closeSync(file)
  })
})
