import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { serveImage } from './image-server.js'

const hasNoServer = spawnSync('qemu-nbd', ['--version']).status !== 0

test.skipIf(hasNoServer)('a cancellation ends the server at any moment of its start', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-served-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const image = join(folder, 'disk.qcow2')
  execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', image, '8M'])
  for (let round = 0; round < 100; round++) {
    const signal = AbortSignal.timeout(round % 10)
    await serveImage(image, 'write', { threads: 0, signal }).then(
      (served) => served[Symbol.asyncDispose](),
      (error) => expect(error).toBe(signal.reason),
    )
  }
  // A server that had stayed would hold the image's lock.
  execFileSync('qemu-img', ['check', image])
})
