import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { canOpenLan, type LanLab } from '@dwcp/sim/lan'
import { type Peer, startPeer } from '../harness/process.js'
import { runProgram } from '../harness/program.js'
import type { Case, Contender, Measurement, Suite } from '../harness/suite.js'
import { GUEST, openLanFleet } from './bridge/lan-fleet.js'
import { QEMU, startPlainQemu } from './machines/plain-qemu.js'
import { canGoOn, guestObstacle } from './machines.js'

const MIB = 2 ** 20
const ADDRESSES = { ours: '10.0.2.15', plain: '10.0.2.16' }
const PINGS = 200
/** The client is watched before a move and after it, since the emulator must translate the guest's code again in a new process. */
const SETTLE_MS = 700

const startClient = (lan: LanLab, file: string): Peer =>
  startPeer(new URL(file, import.meta.url), (command) => lan.command('switch', command))

const traffic: Case = {
  name: 'TCP and ping',
  metrics: [
    { name: 'one connection to the guest', unit: 'Mbit/s', better: 'higher', exact: false },
    { name: 'one connection from the guest', unit: 'Mbit/s', better: 'higher', exact: false },
    { name: 'ping', unit: 'ms', better: 'lower', exact: false },
  ],
  async open({ short }) {
    await using stack = new AsyncDisposableStack()
    const fleet = stack.use(await openLanFleet())
    const { folder, lab, lan } = fleet
    await fleet.start('bridged', { bridge: 'br0' })
    const { definition } = await lab.define({ ...GUEST, bridge: 'br0', kernelArgs: [...GUEST.kernelArgs, `address=${ADDRESSES.plain}`] })
    const disk = join(lab.directory, 'plain.qcow2')
    await runProgram('qemu-img', ['create', '-q', '-f', 'qcow2', disk, '64M'])
    const args = ['-netdev', 'bridge,id=net,br=br0', '-device', 'virtio-net-pci,netdev=net,romfile=']
    stack.use(await startPlainQemu(definition, { folder, disks: [disk], args, around: (command) => lan.command('a', command) }))
    for (const address of Object.values(ADDRESSES)) await lab.through(await lan.forward(address, 80)).bootId()
    const client = stack.use(startClient(lan, 'bridge/client-process.js'))
    const sizeMiB = short ? 16 : 128
    const measure = async (host: string): Promise<Measurement> => {
      const rateOf = async (toMiB: number, fromBytes: number): Promise<number> =>
        (sizeMiB * MIB * 8) / (await client.ask<number>({ method: 'exchange', argument: { host, toMiB, fromBytes } })) / 1000
      const to = await rateOf(sizeMiB, 1)
      const from = await rateOf(0, sizeMiB * MIB)
      const times = [...lan.shell('switch', `ping -n -c ${PINGS} -i 0.005 ${host}`).matchAll(/time=([\d.]+)/g)].map(([, ms]) => Number(ms))
      if (times.length !== PINGS) throw new Error(`${times.length} answers have come to ${PINGS} pings`)
      const ping = times.sort((one, other) => one - other)[PINGS / 2] ?? Number.NaN
      return { 'one connection to the guest': to, 'one connection from the guest': from, ping }
    }
    const owned = stack.move()
    return {
      data: { kind: 'bytes that the guest neither stores nor reads from its disk', bytes: sizeMiB * MIB },
      contenders: [
        { name: 'dwcp', ours: true, run: () => measure(ADDRESSES.ours) },
        { name: 'QEMU on a tap device', ours: false, run: () => measure(ADDRESSES.plain) },
      ],
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    }
  },
}

const move: Case = {
  name: 'a move to its replica',
  metrics: [{ name: 'longest wait in the move', unit: 'ms', better: 'lower', exact: false }],
  runs: 6,
  async open() {
    await using stack = new AsyncDisposableStack()
    const fleet = stack.use(await openLanFleet())
    const contender = async (name: string, card: Parameters<typeof fleet.start>[1], host: string): Promise<Contender> => {
      const moveIt = await fleet.start(card.bridge ? 'bridged' : 'published', card)
      const client = stack.use(startClient(fleet.lan, 'ports/client-process.js'))
      await client.ask({ method: 'begin', argument: { host, port: 6379 } })
      await client.ask({ method: 'finish' })
      const run = async (): Promise<Measurement> => {
        await client.ask({ method: 'resume' })
        await delay(SETTLE_MS)
        await client.ask({ method: 'forgetWaits' })
        await moveIt()
        await delay(SETTLE_MS)
        return { 'longest wait in the move': await client.ask<number>({ method: 'finish' }) }
      }
      return { name, ours: card.bridge !== undefined, run }
    }
    const contenders = [
      await contender('dwcp', { bridge: 'br0' }, ADDRESSES.ours),
      await contender('dwcp with ports', { ports: ['0.0.0.0:6379:6379'] }, fleet.lan.addressOf('a')),
    ]
    const owned = stack.move()
    return {
      data: { kind: 'a guest whose Redis gets 100 records of 1 KiB each second', bytes: GUEST.memoryMiB * MIB },
      contenders,
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    }
  },
}

export const suite: Suite = {
  name: 'bridge',
  purpose: 'A client on the LAN speaks to a durable, emulated guest on a bridge, beside plain QEMU and beside the same machine with ports.',
  tools: [QEMU],
  async cases(context) {
    const obstacle = (await guestObstacle()) ?? (canOpenLan ? undefined : "it needs root, iproute2, dnsmasq, gcc and QEMU's bridge helper")
    return canGoOn(context, 'machines in the LAN lab', obstacle) ? [traffic, move] : []
  },
}
