import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type GuestLab, type GuestOptions, openGuestLab } from '@dwcp/cli/internal/guest'
import type { MigrationReport } from '@dwcp/core'
import { addLanServers, type LanLab, openLan } from '@dwcp/sim/lan'
import { startPeer } from '../../harness/process.js'
import { describe } from '../machines/dwcp-mover.js'

/** A group on the three hosts of the LAN lab. Machines run on a and b, and c only votes. */
export interface LanFleet extends AsyncDisposable {
  readonly lab: GuestLab
  readonly lan: LanLab
  /** The folder of definitions, with the guest's kernel. */
  readonly folder: string
  /** Starts a durable machine on a, and waits for its replica. @returns a function that moves it to its replica */
  start(name: string, card: Pick<GuestOptions, 'bridge' | 'ports'>): Promise<() => Promise<void>>
}

export const GUEST = { memoryMiB: 192, disks: [{ size: '64MiB' }], kernelArgs: ['rdinit=/lan-init'] } as const
const MEMBERS = ['a', 'b', 'c'] as const

/** The nodes have their default settings, but for plaintext, and for TCP as the only carrier, since their hosts share a kernel. */
export async function openLanFleet(): Promise<LanFleet> {
  await using stack = new AsyncDisposableStack()
  const lab = stack.use(await openGuestLab())
  const lan = stack.use(await openLan(lab.directory))
  const { folder } = await lab.define(GUEST)
  addLanServers(folder)
  const startOn = (id: (typeof MEMBERS)[number]): ReturnType<typeof startPeer> =>
    stack.use(startPeer(new URL('../machines/node-process.js', import.meta.url), (command) => lan.command(id, command)))
  const nodes = { a: startOn('a'), b: startOn('b'), c: startOn('c') }
  const addresses = new Map<string, string>()
  for (const id of MEMBERS) {
    const place = { id, dataDirectory: join(lab.directory, id), listen: { host: lan.addressOf(id), port: 0 }, carriers: [] }
    const roles = { group: { members: MEMBERS }, ...(id !== 'c' && { machines: folder, allowBridge: ['br0'] }) }
    const argument = { ...place, ...roles, plaintext: 'trusted-network', join: [...addresses.values()] }
    addresses.set(id, await nodes[id].ask({ method: 'open', argument }))
  }
  // The round trips of a switchover depend on where the leader is, so that is the same in each run.
  await Promise.all(Object.values(nodes).map((node) => node.ask({ method: 'letLead', argument: 'c' })))
  const owned = stack.move()
  return {
    lab,
    lan,
    folder,
    async start(workload, card) {
      const { definition } = await lab.define({ ...GUEST, ...card })
      await writeFile(join(folder, `${workload}.json`), JSON.stringify(definition))
      let from: 'a' | 'b' = 'a'
      const settle = (): Promise<void> => nodes[from].ask({ method: 'replicated', argument: workload })
      await nodes.a.ask({ method: 'runDurable', argument: workload })
      await settle()
      return async () => {
        const to = from === 'a' ? 'b' : 'a'
        const report = await nodes[from].ask<MigrationReport>({ method: 'move', argument: { workload, to: addresses.get(to) } })
        console.error(`  ${describe(report)}`)
        from = to
        await settle()
      }
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  }
}
