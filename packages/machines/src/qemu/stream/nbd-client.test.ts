import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { open as openFile } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { copyRuns, fileSource, nbdSink, pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { expect, onTestFinished, test, vi } from 'vitest'
import { diskRefusal, NbdClient } from './nbd-client.ts'
import { reusedBuffers } from './socket-reader.ts'

const DISK_BYTES = 8 * 2 ** 40
const CLUSTER_BYTES = 64 << 10
/** At the start, on both sides of the ends of a question and of a group of questions, and at the end. */
const WRITTEN = [0, ...[1, 64].flatMap((steps) => [-CLUSTER_BYTES, CLUSTER_BYTES].map((by) => steps * (2 ** 32 - 2 ** 20) + by))].concat(
  DISK_BYTES - CLUSTER_BYTES,
)

const hasNoServer = spawnSync('qemu-nbd', ['--version']).status !== 0

/** @param named - Gives the name under which the server opens the image. */
async function serve(named = (image: string) => image): Promise<() => Promise<Socket>> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-nbd-'))
  const image = join(folder, 'disk.qcow2')
  const path = join(folder, 'nbd.sock')
  execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', image, String(DISK_BYTES)])
  const words = ['--socket', path, '--export-name', 'disk', '--cache', 'unsafe', '--shared', '2', named(image)]
  const server = spawn('qemu-nbd', words, { stdio: 'ignore' })
  onTestFinished(() => {
    server.kill('SIGKILL')
    rmSync(folder, { recursive: true })
  })
  const open = async (): Promise<Socket> => {
    const socket: Socket = connect({ path, onread: reusedBuffers(() => socket) })
    await once(socket, 'connect')
    return socket.pause()
  }
  return () => vi.waitFor(open, { timeout: 20_000 })
}

test.skipIf(hasNoServer || pipeBackend().kind !== 'native').for([
  ['a failed disk', 5, 'error', true],
  ['a full disk', 28, 'no space', false],
] as const)('tells %s apart, also through a pipe', async ([, errno, said, isInputOutputError]) => {
  const open = await serve((filename) => {
    const file = { driver: 'blkdebug', 'inject-error': [{ event: 'write_aio', errno }], image: { driver: 'file', filename } }
    return `json:${JSON.stringify({ driver: 'qcow2', file })}`
  })
  const refusal = { code: 'ERR_MACHINE_DISKS', message: expect.stringContaining(said), details: { isInputOutputError } }
  const bytes = Buffer.alloc(4096, 7)
  using client = await NbdClient.open(await open(), 'disk')
  await expect(client.write([{ offsetBytes: 0, lengthBytes: 4096, bytes }])).rejects.toMatchObject(refusal)
  const sockets = await NbdClient.openForPipe(open, 'disk', 1)
  await using file = await openFile(process.execPath)
  const runs = copyRuns(fileSource(file.fd, 0), nbdSink(sockets, 4096, diskRefusal), { pages: Uint32Array.of(0), threads: 1 })
  await expect(runs.next()).rejects.toMatchObject(refusal)
})

test.skipIf(hasNoServer)('finds all data of a thin disk of 8 TiB with few round trips', async () => {
  const open = await serve()
  using client = await NbdClient.open(await open(), 'disk')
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
