import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { closeSync, existsSync, ftruncateSync, mkdtempSync, openSync, rmSync, statSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededRandom } from '@dwcp/base'
import { expect, onTestFinished, test } from 'vitest'
import type { Piece } from './archive-format.ts'
import { type FileWrite, Qcow2Layout } from './qcow2-layout.ts'

const withQemu = test.runIf(existsSync('/usr/bin/qemu-img'))
const qemuImg = (...words: string[]): string => String(execFileSync('qemu-img', words))

function openFile(name: string) {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-qcow2-'))
  const path = join(folder, name)
  const fd = openSync(path, 'w')
  onTestFinished(() => (closeSync(fd), rmSync(folder, { recursive: true })))
  const write = (writes: Iterable<FileWrite>): void => {
    for (const { bytes, offsetBytes } of writes) writeSync(fd, bytes, 0, bytes.length, offsetBytes)
  }
  return { path, fd, write }
}

withQemu.for([4096, 1440 << 10, 2 ** 30 + 4096])('QEMU finds all pieces in a disk of %i bytes, and no fault', (sizeBytes) => {
  const image = openFile('image')
  const raw = openFile('raw')
  ftruncateSync(raw.fd, sizeBytes)
  const layout = new Qcow2Layout(sizeBytes)
  const random = seededRandom(sizeBytes)
  for (let count = 0; count < 200; count++) {
    const near = [0, 2 ** 29 - 2 ** 19, sizeBytes - 2 ** 20][count % 3] ?? 0
    const offsetBytes = Math.min(Math.max(0, near) + Math.floor(random() * 2 ** 20), sizeBytes - 1)
    const lengthBytes = Math.min(1 + Math.floor(random() * 300_000), sizeBytes - offsetBytes)
    const piece: Piece = { offsetBytes, lengthBytes, ...(random() < 0.6 && { bytes: randomBytes(lengthBytes) }) }
    image.write(layout.place(piece))
    raw.write([{ offsetBytes, bytes: piece.bytes ?? Buffer.alloc(lengthBytes) }])
  }
  const writes = [...layout.finish()]
  image.write(writes.slice(0, -1))
  expect(() => execFileSync('qemu-img', ['info', '-f', 'qcow2', image.path], { stdio: 'ignore' })).toThrow('Command failed')
  image.write(writes.slice(-1))
  expect(qemuImg('check', '-f', 'qcow2', image.path)).toContain('No errors')
  expect(qemuImg('compare', '-f', 'qcow2', '-F', 'raw', image.path, raw.path)).toContain('identical')
  expect(statSync(image.path).size).toBeLessThan(6 << 20)
})

withQemu.for([0, 32_757, 32_758, 32_759, 70_000])('the counts of %i clusters in a disk of 15 TiB are right', (clusters) => {
  const image = openFile('image')
  const layout = new Qcow2Layout(15 * 2 ** 40)
  // The data is left out, since only the tables are checked.
  for (let at = 0; at < clusters; at++) layout.place({ offsetBytes: at * 65_536, lengthBytes: 1, bytes: Uint8Array.of(1) }).next()
  image.write(layout.finish())
  expect(JSON.parse(qemuImg('check', '--output=json', image.path))['allocated-clusters'] ?? 0).toBe(clusters)
})
