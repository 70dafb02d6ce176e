import { fstatSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openAddressBook } from './address-book.ts'
import { createPeerList } from './peer-directory.ts'

test.runIf(process.platform === 'linux')('the addresses are saved when a full disk has room again, without a further change', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-addresses-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const draft = join(directory, 'addresses.json.new')
  symlinkSync('/dev/full', draft)
  const errors: unknown[] = []
  await using book = await openAddressBook(directory, { ...silentLogger, warn: ({ error }) => void errors.push(error) })
  book.saveFrom(createPeerList({ b: '127.0.0.1:7400' }), [], undefined)
  await vi.waitFor(() => expect(errors).toMatchObject([{ code: 'ENOSPC' }]), { timeout: 10_000 })
  rmSync(draft)
  await expect.poll(async () => (await openAddressBook(directory, silentLogger)).formerNodes, { timeout: 10_000 }).toEqual(['b'])
})

test.runIf(process.platform === 'linux')('the folder is synced once the file has its name', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-addresses-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  await using probe = await open(directory)
  const handles: { sync: (this: FileHandle) => Promise<void> } = Object.getPrototypeOf(probe)
  const { sync } = handles
  const syncedNames: string[] = []
  handles.sync = function () {
    if (fstatSync(this.fd).isDirectory()) syncedNames.push(...readdirSync(directory))
    return sync.call(this)
  }
  onTestFinished(() => void Object.assign(handles, { sync }))
  {
    await using book = await openAddressBook(directory, silentLogger)
    book.saveFrom(createPeerList({ b: '127.0.0.1:7400' }), [], undefined)
  }
  expect(syncedNames).toEqual(['addresses.json'])
})
