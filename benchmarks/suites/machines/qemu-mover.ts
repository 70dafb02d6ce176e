import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { WanSide } from '../../wanlab/place.js'
import { aroundFor, hostOf, type Mover } from './mover.js'
import { migrationReaches, type PlainQemu, prepareMigration, startPlainQemu } from './plain-qemu.js'
import { createDisks, disksIn } from './saved-machine.js'

/**
 * QEMU's settings for multifd, by their names in the results. Its level of zstd is 1 by default. At 1 Gbit/s, zlib and one channel of zstd
 * were slower than these, and multifd without compression was as slow as plain TCP.
 */
const VARIANTS = {
  'plain TCP': undefined,
  'multifd with zstd, 2 channels': { 'multifd-channels': 2, 'multifd-compression': 'zstd' },
  'multifd with zstd': { 'multifd-channels': 4, 'multifd-compression': 'zstd' },
  'mirror, multifd with zstd': { 'multifd-channels': 4, 'multifd-compression': 'zstd' },
} as const
const LOAD_POLL_MS = 20

/**
 * QEMU's own migration, in the order of steps that libvirt uses, with its default pause of 300 ms. The return path makes the source wait
 * until the target has everything. Disks go by `blockdev-mirror` over NBD, which has no compression.
 */
export function qemuMover(how: keyof typeof VARIANTS): Mover {
  const isMultifd = VARIANTS[how] !== undefined
  return {
    name: `QEMU, ${how}`,
    ours: false,
    async start(stage) {
      const { lab, machine, dataDisk } = stage
      const { folder, definition } = await lab.define(machine.guest)
      const start = (side: WanSide, disks: readonly string[], args: readonly string[]): Promise<PlainQemu> =>
        startPlainQemu(definition, { folder, disks, args, around: aroundFor(stage, side) })
      let source = await start('a', await machine.placeDisks(join(lab.directory, 'a'), dataDisk), machine.loadArgs)
      while ((await source.call('query-status'))['status'] === 'inmigrate') await delay(LOAD_POLL_MS)
      await source.call('cont')
      return {
        nodePids: [],
        disksOn: (side) => disksIn(join(lab.directory, side), machine.diskBytes),
        async move(_from, to) {
          const host = hostOf(stage, to)
          const nodes = machine.diskBytes.map((_, index) => `disk${index}`)
          const hasDisks = nodes.length > 0
          const disks = await createDisks(join(lab.directory, to), machine.diskBytes)
          const target = await start(to, disks, ['-incoming', 'defer', ...(hasDisks ? ['-S'] : [])])
          const capabilities = ['return-path', ...(isMultifd ? ['multifd'] : []), ...(hasDisks ? ['pause-before-switchover'] : [])]
          for (const qemu of [source, target]) await prepareMigration(qemu, capabilities, VARIANTS[how])
          if (hasDisks) await mirrorDisks(source, target, nodes, host)
          const uri = `tcp:${host}:${await freePort()}`
          await target.call('migrate-incoming', { uri })
          const switched = hasDisks ? switchDisks(source, target, nodes) : undefined
          await Promise.all([migrationReaches(source, 'completed'), switched, source.call('migrate', { uri })])
          await source[Symbol.asyncDispose]()
          source = target
          return {}
        },
        [Symbol.asyncDispose]: async () => source[Symbol.asyncDispose](),
      }
    },
  }
}

async function mirrorDisks(source: PlainQemu, target: PlainQemu, nodes: readonly string[], host: string): Promise<void> {
  const server = { host, port: String(await freePort()) }
  await target.call('nbd-server-start', { addr: { type: 'inet', data: server } })
  const mirror = async (node: string): Promise<void> => {
    await target.call('block-export-add', { type: 'nbd', id: node, 'node-name': node, writable: true })
    await source.call('blockdev-add', {
      driver: 'nbd',
      'node-name': `to-${node}`,
      discard: 'unmap',
      server: { type: 'inet', ...server },
      export: node,
    })
    await Promise.all([
      source.until('BLOCK_JOB_READY', ({ device }) => device === node),
      source.call('blockdev-mirror', { 'job-id': node, device: node, target: `to-${node}`, sync: 'full' }),
    ])
  }
  await Promise.all(nodes.map(mirror))
}

/** Cancelling a mirror that is ready completes its copy. The guest may write on the target only when the NBD server no longer can. */
async function switchDisks(source: PlainQemu, target: PlainQemu, nodes: readonly string[]): Promise<void> {
  await migrationReaches(source, 'pre-switchover')
  await Promise.all(
    nodes.flatMap((node) => [
      source.until('BLOCK_JOB_COMPLETED', ({ device }) => device === node),
      source.call('block-job-cancel', { device: node }),
    ]),
  )
  await Promise.all([migrationReaches(target, 'completed'), source.call('migrate-continue', { state: 'pre-switchover' })])
  await target.call('nbd-server-stop')
  await target.call('cont')
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = server.address()
  await once(server.close(), 'close')
  return typeof address === 'object' && address !== null ? address.port : 0
}
