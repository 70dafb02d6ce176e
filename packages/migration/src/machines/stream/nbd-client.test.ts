import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { NbdClient } from './nbd-client.ts'

const DISK_BYTES = 8 * 2 ** 40
const CLUSTER_BYTES = 64 << 10
/** At the start, on both sides of the ends of a question and of a group of questions, and at the end. */
const WRITTEN = [0, ...[1, 64].flatMap((steps) => [-CLUSTER_BYTES, CLUSTER_BYTES].map((by) => steps * (2 ** 32 - 2 ** 20) + by))].concat(
  DISK_BYTES - CLUSTER_BYTES,
)

test.skipIf(spawnSync('qemu-nbd', ['--version']).status !== 0)('finds all data of a thin disk of 8 TiB with few round trips', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-nbd-'))
  const image = join(folder, 'disk.qcow2')
  const path = join(folder, 'nbd.sock')
  execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', image, String(DISK_BYTES)])
  const server = spawn('qemu-nbd', ['--socket', path, '--export-name', 'disk', '--cache', 'unsafe', image], { stdio: 'ignore' })
  onTestFinished(() => {
    server.kill('SIGKILL')
    rmSync(folder, { recursive: true })
  })
  const open = async (): Promise<Socket> => {
    const socket = connect(path)
    await once(socket, 'connect')
    return socket
  }
  using client = await NbdClient.open(await vi.waitFor(open, { timeout: 20_000 }), 'disk')
  await client.write(WRITTEN.map((offsetBytes) => ({ offsetBytes, lengthBytes: 4096, bytes: Buffer.alloc(4096, 7) })))

  for (const isInMemory of [false, true]) {
    const found: number[] = []
    let roundTrips = 0
    for (let at = 0; at < DISK_BYTES; roundTrips++)
      for (const { flags, lengthBytes, offsetBytes } of await client.extents(
        { offsetBytes: at, lengthBytes: DISK_BYTES - at },
        isInMemory,
      )) {
        expect(offsetBytes).toBe(at)
        at += lengthBytes
        if ((flags & 2) === 0) found.push(offsetBytes)
      }
    expect(found).toEqual(WRITTEN)
    expect(roundTrips).toBeLessThanOrEqual(33)
  }
  const last = Buffer.alloc(4096)
  await client.read([{ offsetBytes: DISK_BYTES - CLUSTER_BYTES, lengthBytes: 4096 }], last)
  expect(last).toEqual(Buffer.alloc(4096, 7))
})
