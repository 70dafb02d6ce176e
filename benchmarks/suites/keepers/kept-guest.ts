// A Linux guest on side a of the lab, whose Redis syncs each write to ext4, and whose disk has a copy on side b.
import { join } from 'node:path'
import { type GuestLab, openGuestLab } from '@dwcp/cli/internal/guest'
import { type Peer, startPeer } from '../../harness/process.js'
import { runProgram } from '../../harness/program.js'
import type { WanLab } from '../../wanlab/lab.js'
import type { WanSide } from '../../wanlab/place.js'
import { startPlainQemu } from '../machines/plain-qemu.js'
import { createDisks } from '../machines/saved-machine.js'
import type { Stage } from '../programs/stage.js'

export interface KeptGuest {
  /** Times so many writes of a client beside the guest, and checks that the copy has been kept meanwhile. */
  write(writes: number): Promise<readonly number[]>
}

export interface DurableGuest extends KeptGuest {
  /** Cuts the link, and ends the guest and its node. Resolves when the guest begins to boot on its keeper. */
  loseHost(): Promise<{ readonly diedMs: number }>
  /** Waits for the guest on its keeper, and reads the counter that `write` has raised. */
  readOnKeeper(): Promise<number>
}

export const DISK_BYTES: number = 64 * 2 ** 20
export const MKE2FS = '/sbin/mke2fs'
const NAME = 'guest'
/** The lab cannot be told to lose all packets. */
const ALMOST_ALL = 0.999_999
const NBD_PORT = '10809'
const MEMBERS = [
  { id: 'a', side: 'a', port: 7401, door: 6379 },
  { id: 'b', side: 'b', port: 7402, door: 6380 },
  { id: 'c', side: 'b', port: 7403, door: 6381 },
] as const
/** The port of QEMU's own user network, which leads to Redis. */
const FORWARDED_PORT = 6382

/** A group of three nodes with their default settings. The two that may be the keeper are on side b. */
export async function startDurableGuest(wan: WanLab, stage: Stage): Promise<DurableGuest> {
  const lab = stage.hold(await openGuestLab())
  const disks = [{ size: `${DISK_BYTES / 1024}KiB`, base: await fileSystemIn(lab) }]
  const nodes = MEMBERS.map(({ side }) => stage.hold(startOn(wan, side, 'node-process.js')))
  const [owner] = nodes
  if (owner === undefined) throw new Error('the group has no members')
  const open = async ({ door, id, port, side }: (typeof MEMBERS)[number], index: number): Promise<unknown> => {
    const { folder } = await lab.define({ disks, ports: [`${door}:6379`] }, `machines of ${id}`)
    const peers = Object.fromEntries(MEMBERS.flatMap((one) => (one.id === id ? [] : [[one.id, `${wan.address(one.side)}:${one.port}`]])))
    const place = { id, dataDirectory: join(lab.directory, id), machines: folder, listen: { host: wan.address(side), port }, peers }
    // Shared memory would go around the link.
    const options = { plaintext: 'trusted-network', carriers: [], group: { members: MEMBERS.map((one) => one.id) } }
    return nodes[index]?.ask({ method: 'open', argument: { ...place, ...options } })
  }
  await Promise.all(MEMBERS.map(open))
  await owner.ask({ method: 'run', argument: NAME })
  const keeperAt = async (): Promise<number> => {
    const [, keeper] = await owner.ask<readonly string[]>({ method: 'keepers' })
    return MEMBERS.findIndex(({ id }) => id === keeper)
  }
  const client = await connectClient(wan, 'a', MEMBERS[0].door, stage)
  await client.ask({ method: 'syncWrites' })
  const keeper = await keeperAt()
  return {
    async write(writes) {
      const times = await client.ask<readonly number[]>({ method: 'write', argument: writes })
      if (keeper < 0 || (await keeperAt()) !== keeper) throw new Error('the machine has lost its keeper')
      return times
    },
    async loseHost() {
      // A host that dies closes no connection.
      await wan.set({ lossRatio: ALMOST_ALL })
      const diedMs = performance.now()
      for (const pid of [owner.pid, ...lab.processes()]) process.kill(pid, 'SIGKILL')
      await nodes[keeper]?.ask({ method: 'boots', argument: NAME })
      return { diedMs }
    },
    async readOnKeeper() {
      const reader = await connectClient(wan, 'b', MEMBERS[keeper]?.door ?? 0, stage)
      return Number((await reader.ask<string>({ method: 'read' })).slice(1))
    },
  }
}

/** QEMU alone. Each write of the guest waits for `qemu-nbd` on side b. */
export async function startMirroredGuest(wan: WanLab, stage: Stage): Promise<KeptGuest> {
  const lab = stage.hold(await openGuestLab())
  const { definition, folder } = await lab.define({ ports: [] })
  const [disk = '', copy = ''] = await createDisks(folder, [DISK_BYTES, DISK_BYTES])
  await runProgram('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', await fileSystemIn(lab), disk])
  wan.spawn('b', ['qemu-nbd', '-f', 'qcow2', '-b', wan.address('b'), '-p', NBD_PORT, copy], { stdio: 'ignore' })
  const args = [
    '-netdev',
    `user,id=user,restrict=on,hostfwd=tcp:127.0.0.1:${FORWARDED_PORT}-:6379`,
    '-device',
    'virtio-net-pci,netdev=user,romfile=',
  ]
  const qemu = stage.hold(await startPlainQemu(definition, { folder, disks: [disk], args, around: (command) => wan.command('a', command) }))
  const client = await connectClient(wan, 'a', FORWARDED_PORT, stage)
  await qemu.call('blockdev-add', { driver: 'nbd', 'node-name': 'copy', server: { type: 'inet', host: wan.address('b'), port: NBD_PORT } })
  await Promise.all([
    qemu.until('BLOCK_JOB_READY', () => true),
    qemu.call('blockdev-mirror', { 'job-id': 'mirror', device: 'disk0', target: 'copy', sync: 'full', 'copy-mode': 'write-blocking' }),
  ])
  await client.ask({ method: 'syncWrites' })
  return {
    async write(writes) {
      const times = await client.ask<readonly number[]>({ method: 'write', argument: writes })
      const jobs = await qemu.call('query-jobs')
      if (Object(jobs[0]).status !== 'ready') throw new Error(`the mirror has ended: ${JSON.stringify(jobs)}`)
      return times
    },
  }
}

function startOn(wan: WanLab, side: WanSide, file: string): Peer {
  return startPeer(new URL(file, import.meta.url), (command) => wan.command(side, command))
}

async function connectClient(wan: WanLab, side: WanSide, port: number, stage: Stage): Promise<Peer> {
  const client = stage.hold(startOn(wan, side, 'client-process.js'))
  await client.ask({ method: 'connect', argument: port })
  return client
}

/** The guest itself could only make a file system without a journal. */
async function fileSystemIn({ directory }: GuestLab): Promise<string> {
  const path = join(directory, 'ext4.raw')
  await runProgram(MKE2FS, ['-q', '-t', 'ext4', '-b', '4096', path, `${DISK_BYTES / 1024}k`])
  return path
}
