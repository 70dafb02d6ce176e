import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { buildGuest } from '@dwcp/cli/guest'
import { type DwcpNode, startNode } from '@dwcp/core'
import { buildKernel, openImage } from '@dwcp/core/machines'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { canGoOn, guestObstacle } from './machines.js'
import { Stage } from './programs/stage.js'

const METRIC = 'from the order until Redis answers'
const POLL_MS = 20
const TIMEOUT_MS = 180_000
/** Both guests say this when Redis has answered them, by the same commands. */
const READY = 'READY'
const COMMAND = `redis-server --dir / --protected-mode no --save '' --loglevel warning >/dev/null &
until echo PING | nc 127.0.0.1 6379 2>/dev/null | grep -q PONG; do sleep 0.1; done; echo ${READY}; wait`

/** Makes an OCI layout with the files of the test guest, so that both contenders start the same Redis. */
function writeLayout(folder: string, initrd: string): string {
  const files = join(folder, 'files')
  const layout = join(folder, 'layout')
  for (const path of [files, join(layout, 'blobs', 'sha256')]) mkdirSync(path, { recursive: true })
  // The host may have no cpio, so the archive's own busybox unpacks it. The length of a file is 56 bytes before its name.
  const archive = readFileSync(initrd)
  const name = archive.indexOf('bin/busybox\0')
  const start = archive.indexOf('\x7fELF', name)
  const length = Number.parseInt(archive.toString('latin1', name - 56, name - 48), 16)
  writeFileSync(join(folder, 'busybox'), archive.subarray(start, start + length), { mode: 0o755 })
  execFileSync('sh', ['-ec', '../busybox cpio -i <"$0" 2>/dev/null; ln -s busybox bin/sh; tar -cf ../layer.tar bin lib lib64', initrd], {
    cwd: files,
  })
  const add = (bytes: Uint8Array | string): { digest: string } => {
    const digest = createHash('sha256').update(bytes).digest('hex')
    writeFileSync(join(layout, 'blobs', 'sha256', digest), bytes)
    return { digest: `sha256:${digest}` }
  }
  const layer = add(readFileSync(join(folder, 'layer.tar')))
  const config = { os: 'linux', architecture: 'amd64', config: { Cmd: ['sh', '-c', COMMAND] }, rootfs: { diff_ids: [layer.digest] } }
  const manifest = add(JSON.stringify({ config: add(JSON.stringify(config)), layers: [layer] }))
  writeFileSync(join(layout, 'index.json'), JSON.stringify({ manifests: [manifest] }))
  return layout
}

/** Starts a machine, waits until its console has said one more time that Redis answers, and turns it off. */
async function timeBoot(node: DwcpNode, id: string, boots: number, start: () => Promise<unknown>): Promise<Measurement> {
  const startedMs = performance.now()
  await start()
  try {
    for (; performance.now() - startedMs < TIMEOUT_MS; await sleep(POLL_MS)) {
      const { data }: { data: string } = Object(await node.operations.call('console.read', { workload: id }))
      const text = Buffer.from(data, 'base64').toString()
      if (text.split('unpacking').length > 2) throw new Error('the image was unpacked again')
      if (text.split(READY).length > boots) return { [METRIC]: performance.now() - startedMs }
    }
    throw new Error(`${id} has not booted within ${TIMEOUT_MS} ms`)
  } finally {
    await node.operations.call('stop', { workload: id })
  }
}

const secondStart: Case = {
  name: 'the second start of an image',
  metrics: [{ name: METRIC, unit: 'ms', better: 'lower', exact: false }],
  runs: 3,
  warmups: 0,
  async open() {
    const [guest] = await Promise.all([buildGuest(), buildKernel()])
    const stage = new Stage()
    const { folder } = stage
    const image = await openImage(writeLayout(folder, join(guest, 'initrd')))
    const append = 'console=ttyS0 quiet mitigations=off no_timer_check cryptomgr.notests'
    const args = ['-nodefaults', '-kernel', join(guest, 'vmlinuz'), '-initrd', join(guest, 'initrd'), '-append', append]
    writeFileSync(join(folder, 'guest.json'), JSON.stringify({ memory: '262152KiB', disks: [{ size: '64MiB' }], ports: [], args }))
    const node = stage.hold(await startNode({ id: 'host', dataDirectory: join(folder, 'node'), machines: folder, plaintext: true }))
    const boots = { image: 1, guest: 0 }
    await timeBoot(node, 'image', 1, () => node.run({ image }, { id: 'image' }))
    const again = (id: 'image' | 'guest') => (): Promise<Measurement> =>
      timeBoot(node, id, ++boots[id], () => node.operations.call('run-machine', { machine: id }))
    // The test guest makes its file system at its first boot, so that one does not count either.
    await again('guest')()
    return {
      data: { kind: 'Redis and busybox', bytes: image.lengthBytes },
      contenders: [
        { name: 'dwcp, from an image', ours: true, run: again('image') },
        { name: 'the test guest', ours: false, run: again('guest') },
      ],
      [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
    }
  },
}

export const suite: Suite = {
  name: 'images',
  purpose: 'How long a container image that is unpacked already takes to start, beside the boot of the test guest with the same files.',
  tools: [],
  cases: async (context) => (canGoOn(context, 'machines', await guestObstacle()) ? [secondStart] : []),
}
