// A cluster with each kind of peer, and a node of it with all that `dwcp node --group --api` runs.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadServices } from '../../packages/cli/src/daemon/node-services.ts'
import { ControlClient } from '../../packages/control/src/index.ts'
import {
  enroll,
  foundCluster,
  installBundle,
  openIdentity,
  openTrustStore,
  revokeMember,
} from '../../packages/dwcp/src/entries/security.ts'
import { type DwcpNode, startNode } from '../../packages/dwcp/src/index.ts'
import { silentLogger } from '../../packages/interface/src/index.ts'
import { inspectHost } from '../../packages/machines/src/qemu/host.ts'
import { buildProgram } from '../../packages/program/src/index.ts'
import { reservePort } from '../../packages/sim/src/reserve-port.ts'
import { root } from '../workspace.mjs'
import { tapChannels } from './channel-tap.ts'
import { VAULT, VAULT_KEY } from './rows.ts'

/** Each private value of the tenant `shop` has this word in it. */
export const PRIVATE = 'for-the-shop-alone'
export const VAULT_SOURCE = join(root, 'packages/cli/test/vault.ts')
export const hasQemu = (await inspectHost()).problem === undefined
const DOMAINS = { solo: 'trusted', member: 'trusted', trusted: 'trusted', untrusted: 'untrusted', revoked: 'trusted' } as const
export type Peer = keyof typeof DOMAINS | 'op' | 'stranger'

export async function openStage() {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-access-'))
  const opened: (Disposable | AsyncDisposable)[] = []
  const own = <Part extends Disposable | AsyncDisposable>(part: Part): Part => (opened.push(part), part)
  const securityOf = async (peer: Peer) => ({
    tls: own(await openIdentity(join(folder, peer))),
    trust: own(await openTrustStore(join(folder, peer))),
  })
  const tap = own(await tapChannels())
  await admitPeers(folder)
  const start = async (id: Peer, options: object): Promise<DwcpNode> =>
    own(await startNode({ id, dataDirectory: join(folder, `${id}-data`), ...(await securityOf(id)), ...options }))

  const machines = hasQemu && {
    machines: defineMachine(folder, { ports: [`${await reservePort()}:80`] }),
    libvirtSockets: mkdtempSync(join(folder, 'libvirt-')),
  }
  const group = { members: ['op'] }
  const node = await start('op', { group, membership: join(folder, 'op'), ...machines })
  let api = ''
  const tell = (topic: string, _level: string, _text: string, record: object): void =>
    void (topic === 'api' && (api = String(Reflect.get(record, 'url'))))
  const services = { api: {}, group, membership: join(folder, 'op'), directory: folder, security: await securityOf('op') }
  own(await (await loadServices(services, { logger: silentLogger, tell, open: () => undefined }))(node))
  const program = await buildProgram(VAULT_SOURCE)
  await furnish(node, program)
  return {
    /** The only member of a group, with the tenants `shop` and `bank`. */
    node,
    /** A node of the same cluster without a group. */
    solo: await start('solo', {}),
    api,
    program,
    tap,
    folder,
    start,
    securityOf,
    async close(): Promise<void> {
      for (const part of opened.toReversed()) {
        await using _closed = part
      }
      rmSync(folder, { recursive: true, force: true })
    },
  }
}

export type Stage = Awaited<ReturnType<typeof openStage>>

/** Each peer is admitted twice, so that all know each other. The stranger has a cluster of its own with the same name. */
async function admitPeers(folder: string): Promise<void> {
  await foundCluster(join(folder, 'op'), { cluster: 'lab', nodeId: 'op' })
  await foundCluster(join(folder, 'stranger'), { cluster: 'lab', nodeId: 'stranger' })
  for (const [nodeId, domain] of [...Object.entries(DOMAINS), ...Object.entries(DOMAINS)]) {
    using identity = await openIdentity(join(folder, nodeId), { nodeId })
    await installBundle(join(folder, nodeId), (await enroll(join(folder, 'op'), await identity.request(), { domain })).bundle)
  }
  await revokeMember(join(folder, 'op'), 'revoked')
}

async function furnish(node: DwcpNode, program: Uint8Array): Promise<void> {
  const control = new ControlClient((name, args) => node.operations.call(name, args))
  await control.apply(['shop', 'bank'].map((name) => ({ kind: 'tenant', name })))
  await node.operations.call('secret.set', { workload: VAULT, secrets: { PASSWORD: PRIVATE } })
  const specs = [VAULT, 'bank/vault', 'vault'].map((name) => ({ kind: 'workload', name, program, durable: true }) as const)
  await control.apply(
    specs.map((spec) => (spec.name === VAULT ? { ...spec, env: { COLOUR: PRIVATE } } : spec)),
    { wait: true },
  )
  await node.programs.call({ workload: VAULT }, 'write', [PRIVATE])
  await (await node.kv).put(VAULT_KEY, PRIVATE)
}

/** Defines the machine `vm`, which has no operating system. @returns the folder of its definition. */
export function defineMachine(folder: string, keys: object): string {
  const machines = join(folder, 'machines')
  mkdirSync(machines)
  writeFileSync(join(machines, 'vm.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], ...keys }))
  return machines
}
