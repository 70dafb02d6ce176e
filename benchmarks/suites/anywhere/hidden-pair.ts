import { once } from 'node:events'
import { join } from 'node:path'
import { type HiddenHost, type LabHost, type LabRouter, type NatLab, openNatLab } from '@dwcp/sim/nat'
import { type Peer, startPeer } from '../../harness/process.js'
import { startEmulator } from '../../wanlab/emulator.js'
import { emulatorWords, type WanSettings } from '../../wanlab/settings.js'
import { makeIdentities } from '../crowd/identities.js'
import type { Stage } from '../programs/stage.js'
import type { NodeOrder } from './node-process.js'

/** The names of the nodes. */
export const LAPTOP = 'laptop'
export const DESKTOP = 'desktop'
export const SERVER = 'server'
const RELAY = 'relay'
const PORT = 7400

/** A NAT lab with a public host for the relay, and a laptop and a desktop behind a router each. Its nodes are started one by one. */
export interface HiddenPair {
  readonly lab: NatLab
  readonly laptop: HiddenHost
  readonly laptopRouter: LabRouter
  /** A router with nothing behind it. */
  readonly spareRouter: LabRouter
  readonly desktop: HiddenHost
  startRelay(options?: Pick<NodeOrder, 'relay'>): Promise<Peer>
  /** Starts the process of a node, which joins the relay when `join` is called. */
  prepare(id: string, host: LabHost): Promise<Peer & { join(): Promise<void> }>
  /** Replaces the laptop's cable by an emulated link. */
  slowDown(link: WanSettings): Promise<void>
}

/** Builds the lab. It ends with the stage, and so do its nodes. */
export async function openHiddenPair(stage: Stage): Promise<HiddenPair> {
  const root = stage.folder
  const lab = stage.hold(await openNatLab())
  await makeIdentities(root, RELAY, [LAPTOP, DESKTOP, SERVER])
  const relay = await lab.addPublicHost()
  const laptopRouter = await lab.addRouter()
  const desktopRouter = await lab.addRouter()
  const laptop = await laptopRouter.addHiddenHost()
  const desktop = await desktopRouter.addHiddenHost()
  const open = (host: LabHost): Peer =>
    stage.hold(startPeer(new URL('node-process.js', import.meta.url), (command) => host.command(command)))
  const start = (peer: Peer, order: Omit<NodeOrder, 'root'>): Promise<void> => peer.ask({ method: 'start', argument: { root, ...order } })
  return {
    lab,
    laptop,
    laptopRouter,
    spareRouter: await lab.addRouter(),
    desktop,
    async startRelay(options) {
      const peer = open(relay)
      await start(peer, { id: RELAY, listen: { host: relay.address, port: PORT }, ...options })
      return peer
    },
    async prepare(id, host) {
      const peer = open(host)
      await peer.ready()
      return { ...peer, join: () => start(peer, { id, join: [`${relay.address}:${PORT}`] }) }
    },
    async slowDown(link) {
      const ends = { namespaceA: laptop.namespace, namespaceB: laptopRouter.namespace, device: 'wan0' }
      const files = { controlPath: join(root, 'control'), logPath: join(root, 'emulator.log') }
      const emulator = await startEmulator({ ...ends, ...files, held: true }, emulatorWords(link))
      const exited = once(emulator, 'exit')
      stage.hold({
        async [Symbol.asyncDispose]() {
          emulator.ref()
          emulator.kill()
          await exited
        },
      })
      await laptopRouter.run(`ip link set wan0 up; ip route add ${laptop.address} dev wan0`)
      await laptop.run(
        `ip link delete eth0; ip address add ${laptop.address}/24 dev wan0; ip link set wan0 up; ip route add default dev wan0`,
      )
    },
  }
}
