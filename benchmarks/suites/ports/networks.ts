import { join } from 'node:path'
import type { GuestLab } from '@dwcp/cli/internal/guest'
import type { MigrationReport } from '@dwcp/core'
import type { Address } from '@dwcp/interface'
import type { WanLab } from '../../wanlab/lab.js'
import type { WanSide } from '../../wanlab/place.js'
import { describe, startNodeProcess } from '../machines/dwcp-mover.js'
import { migrationReaches, type PlainQemu, prepareMigration, startPlainQemu } from '../machines/plain-qemu.js'

/** A guest that boots on side a. */
interface ReachableMachine extends AsyncDisposable {
  /** Where a client on side a finds its Redis, wherever it runs. */
  readonly redis: Address
  /** Moves it to side b. */
  move(): Promise<void>
}

/** One way to keep a guest within reach while it moves. */
export interface Network {
  readonly name: string
  start(lab: GuestLab, wan: WanLab): Promise<ReachableMachine>
}

export const MEMORY_MIB = 192
const GUEST = { memoryMiB: MEMORY_MIB, ports: ['6379'] }
const SIDES = ['a', 'b'] as const
const VXLAN_MTU_BYTES = 1450
const MIGRATION_PORT = 4444

/** Two nodes with their default settings, each in a process of its own. */
export const throughPorts: Network = {
  name: 'dwcp',
  async start(lab, wan) {
    const { folder } = await lab.define(GUEST)
    const nodes = { a: startNodeProcess({ wan }, 'a'), b: startNodeProcess({ wan }, 'b') }
    const open = (id: WanSide, seeds: readonly string[]): Promise<string> => {
      const place = { id, dataDirectory: join(lab.directory, id), machines: folder, listen: { host: wan.address(id), port: 0 } }
      return nodes[id].ask({ method: 'open', argument: { ...place, plaintext: 'trusted-network', join: seeds } })
    }
    const to = await open('b', [await open('a', [])])
    await nodes.a.ask({ method: 'run', argument: 'guest' })
    return {
      redis: { host: '127.0.0.1', port: 6379 },
      async move() {
        console.error(`  ${describe(await nodes.a.ask<MigrationReport>({ method: 'move', argument: { workload: 'guest', to } }))}`)
      },
      async [Symbol.asyncDispose]() {
        // The process ends instead of answering.
        await Promise.allSettled(Object.values(nodes).map((node) => node.ask({ method: 'exit' })))
      },
    }
  },
}

/** QEMU's own migration with the settings of the suite `machines`, between taps with their offloads on the bridges of {@link joinByVxlan}. */
export const overVxlan: Network = {
  name: 'QEMU over VXLAN',
  async start(lab, wan) {
    // With "ports" the definition has no card of the lab's, and a QEMU without a node gets no other.
    const { folder, definition } = await lab.define(GUEST)
    const card = ['-netdev', 'tap,id=net,ifname=tap0,script=no,downscript=no']
    card.push('-device', `virtio-net-pci,netdev=net,romfile=,host_mtu=${VXLAN_MTU_BYTES}`)
    const start = (side: WanSide, args: readonly string[]): Promise<PlainQemu> =>
      startPlainQemu(definition, { folder, disks: [], args: [...card, ...args], around: (command) => wan.command(side, command) })
    let source = await start('a', [])
    return {
      redis: { host: '10.0.2.15', port: 6379 },
      async move() {
        const target = await start('b', ['-incoming', 'defer'])
        const multifd = { 'multifd-channels': 4, 'multifd-compression': 'zstd' }
        for (const qemu of [source, target]) await prepareMigration(qemu, ['return-path', 'multifd'], multifd)
        const uri = `tcp:${wan.address('b')}:${MIGRATION_PORT}`
        await target.call('migrate-incoming', { uri })
        await Promise.all([migrationReaches(source, 'completed'), source.call('migrate', { uri })])
        await source[Symbol.asyncDispose]()
        source = target
      },
      [Symbol.asyncDispose]: async () => source[Symbol.asyncDispose](),
    }
  },
}

/** Gives each side a bridge with a tap, joins the two bridges, and gives side a an address in the guest's network. */
export async function joinByVxlan(wan: WanLab): Promise<void> {
  for (const side of SIDES) {
    const script = [
      'ip link add br0 type bridge',
      `ip link add vxlan0 type vxlan id 42 local ${wan.address(side)} remote ${wan.address(side === 'a' ? 'b' : 'a')} dstport 4789`,
      'ip tuntap add tap0 mode tap vnet_hdr',
      ...['vxlan0', 'tap0'].map((device) => `ip link set ${device} mtu ${VXLAN_MTU_BYTES} master br0 up`),
      'ip link set br0 up',
      ...(side === 'a' ? ['ip address add 10.0.2.2/24 dev br0'] : []),
    ]
    await wan.exec(side, ['sh', '-ec', script.join('\n')])
  }
}
