import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { WanSide } from '../../wanlab/place.js'
import { certificatesFor } from '../transport/certificates.js'
import { aroundFor, hostOf, type Mover } from './mover.js'
import { migrationReaches, type PlainQemu, PORTS_CARD, prepareMigration, startPlainQemu } from './plain-qemu.js'
import { processMs } from './processor-time.js'
import { createDisks, disksIn } from './saved-machine.js'

interface Variant {
  readonly capability?: string
  readonly parameters?: Readonly<Record<string, number | string>>
  readonly hasTls?: boolean
  /** Whether both sides open the same files, as on shared storage, so that only the memory moves. */
  readonly sharesDisks?: boolean
}

/**
 * QEMU's settings, by their names in the results. Its level of zstd is 1 by default. At 1 Gbit/s, zlib and one channel of zstd were slower
 * than these, and multifd without compression was as slow as plain TCP.
 */
const VARIANTS = {
  'plain TCP': {},
  'multifd with zstd, 2 channels': { capability: 'multifd', parameters: { 'multifd-channels': 2, 'multifd-compression': 'zstd' } },
  'multifd with zstd': { capability: 'multifd', parameters: { 'multifd-channels': 4, 'multifd-compression': 'zstd' } },
  'shared disk, multifd with zstd, 2 channels': {
    capability: 'multifd',
    parameters: { 'multifd-channels': 2, 'multifd-compression': 'zstd' },
    sharesDisks: true,
  },
  'shared disk, multifd with zstd, 4 channels': {
    capability: 'multifd',
    parameters: { 'multifd-channels': 4, 'multifd-compression': 'zstd' },
    sharesDisks: true,
  },
  mirror: {},
  'mirror, multifd with zstd': { capability: 'multifd', parameters: { 'multifd-channels': 4, 'multifd-compression': 'zstd' } },
  TLS: { hasTls: true },
  'TLS, multifd, 2 channels': { capability: 'multifd', parameters: { 'multifd-channels': 2 }, hasTls: true },
  'TLS, multifd, 4 channels': { capability: 'multifd', parameters: { 'multifd-channels': 4 }, hasTls: true },
  'auto-converge': { capability: 'auto-converge' },
  'auto-converge in large steps': {
    capability: 'auto-converge',
    parameters: { 'cpu-throttle-initial': 60, 'cpu-throttle-increment': 20 },
  },
} as const
/** AES-128 is the quickest cipher of TLS 1.3 on a processor with AES instructions. GnuTLS would choose AES-256. */
const TLS_PRIORITY = 'NORMAL:-CIPHER-ALL:+AES-128-GCM'
const LOAD_POLL_MS = 20

/**
 * QEMU's own migration, in the order of steps that libvirt uses, with its default pause of 300 ms. The return path makes the source wait
 * until the target has everything. Disks go by `blockdev-mirror` over NBD, which has no compression.
 */
export function qemuMover(how: keyof typeof VARIANTS): Mover {
  const variant: Variant = VARIANTS[how]
  const { sharesDisks = false } = variant
  return {
    name: `QEMU, ${how}`,
    ours: false,
    async start(stage) {
      const { lab, machine, dataDisk } = stage
      const { folder, definition } = await lab.define(machine.guest)
      const card = definition.ports === undefined ? [] : PORTS_CARD
      const disksOn = (side: WanSide): readonly string[] => disksIn(join(lab.directory, sharesDisks ? 'a' : side), machine.diskBytes)
      const start = (side: WanSide, disks: readonly string[], args: readonly string[]): Promise<PlainQemu> =>
        startPlainQemu(definition, { folder, disks, sharesDisks, args: [...card, ...args], around: aroundFor(stage, side) })
      let source = await start('a', await machine.placeDisks(join(lab.directory, 'a'), dataDisk), machine.loadArgs)
      while ((await source.call('query-status'))['status'] === 'inmigrate') await delay(LOAD_POLL_MS)
      await source.call('cont')
      const tlsFolder = variant.hasTls ? await writeCredentials(join(lab.directory, 'tls')) : undefined
      let endedMs = 0
      const ending: PromiseLike<void>[] = []
      return {
        nodePids: [],
        qemuPid: () => source.pid,
        async processorTime() {
          const ownMs = endedMs + processMs(source.pid)
          return { ownMs, withQemusMs: ownMs }
        },
        disksOn,
        async move(_from, to) {
          const host = hostOf(stage, to)
          const nodes = sharesDisks ? [] : machine.diskBytes.map((_, index) => `disk${index}`)
          const hasDisks = nodes.length > 0
          const disks = sharesDisks ? disksOn(to) : await createDisks(join(lab.directory, to), machine.diskBytes)
          const target = await start(to, disks, ['-incoming', 'defer', ...(hasDisks ? ['-S'] : [])])
          const capabilities = [
            'return-path',
            ...(variant.capability ? [variant.capability] : []),
            ...(hasDisks ? ['pause-before-switchover'] : []),
          ]
          for (const qemu of [source, target]) await prepareMigration(qemu, capabilities, variant.parameters)
          if (tlsFolder !== undefined) await Promise.all([useTls(source, 'client', tlsFolder), useTls(target, 'server', tlsFolder)])
          if (hasDisks) await mirrorDisks(source, target, nodes, host)
          const uri = `tcp:${host}:${await freePort()}`
          await target.call('migrate-incoming', { uri })
          const switched = hasDisks ? switchDisks(source, target, nodes) : undefined
          await Promise.all([migrationReaches(source, 'completed'), switched, source.call('migrate', { uri })])
          endedMs += processMs(source.pid)
          // A node ends its source's QEMU after the move, so the time of that counts for neither.
          ending.push(source[Symbol.asyncDispose]())
          source = target
          return {}
        },
        [Symbol.asyncDispose]: async () => void (await Promise.all([...ending, source[Symbol.asyncDispose]()])),
      }
    },
  }
}

/** Writes certificates of the kind that the nodes get, under the names that QEMU looks for. */
async function writeCredentials(folder: string): Promise<string> {
  await mkdir(folder)
  for (const [name, { ca, cert, key }] of await certificatesFor(['client', 'server'])) {
    const files = { 'ca-cert': ca, [`${name}-cert`]: cert, [`${name}-key`]: key }
    for (const [file, text] of Object.entries(files)) await writeFile(join(folder, `${file}.pem`), text)
  }
  return folder
}

async function useTls(qemu: PlainQemu, endpoint: 'client' | 'server', dir: string): Promise<void> {
  await qemu.call('object-add', { 'qom-type': 'tls-creds-x509', id: 'tls', endpoint, dir, 'verify-peer': true, priority: TLS_PRIORITY })
  await qemu.call('migrate-set-parameters', { 'tls-creds': 'tls', 'tls-hostname': 'server' })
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

/**
 * Cancelling a mirror that is ready completes its copy. The target's disks are flushed before the guest runs there, as a node's are. The
 * guest may write on the target only when the NBD server no longer can.
 */
async function switchDisks(source: PlainQemu, target: PlainQemu, nodes: readonly string[]): Promise<void> {
  await migrationReaches(source, 'pre-switchover')
  await Promise.all(
    nodes.flatMap((node) => [
      source.until('BLOCK_JOB_COMPLETED', ({ device }) => device === node),
      source.call('block-job-cancel', { device: node }),
    ]),
  )
  for (const node of nodes) {
    const answer = JSON.stringify(await target.call('human-monitor-command', { 'command-line': `qemu-io ${node} flush` }))
    if (answer !== '""') throw new Error(`QEMU did not flush ${node}: ${answer}`)
  }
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
