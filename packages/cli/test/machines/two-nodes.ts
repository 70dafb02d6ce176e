import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { MigrationReport, NodeOptions } from '@dwcp/core'
import { expect } from 'vitest'
import { buildGuest, fillGuest, type GuestClient, type GuestLab, openGuestLab, startGuestClient } from '../../src/guest.ts'
import { MachineNode } from './machine-node.ts'
import { differingPages, watchQemus } from './qemu-watch.ts'

/** In CI these tests are never skipped: what is missing there makes them fail. */
export const canRunGuest: boolean =
  process.env['CI'] === 'true' || (spawnSync('qemu-img', ['--version']).status === 0 && (await buildGuest().then(Boolean, () => false)))

/** A phase of the migration as its source reports it, or `arrived`: the target has everything, and both copies were compared. */
export type Moment = 'preparing' | 'copying' | 'stopped' | 'arrived' | 'transferring' | 'starting'

/** The moments that a prepared move has in the place of `preparing` and `copying`: its first round, its rests, and its order. */
export type StandbyMoment = 'warming' | 'standby' | 'ordered'

/** A Linux guest that writes to its memory and its disk, a client of it, and two nodes, one of which runs it. */
export interface TwoNodes extends AsyncDisposable {
  readonly lab: GuestLab
  readonly client: GuestClient
  /** The node that runs the guest and the other one, as of the last `expectOneGuest`. */
  readonly owner: MachineNode
  readonly other: MachineNode
  /** How often memory and disk were compared and equal. */
  readonly comparisons: number
  /** Writes the node's definition anew, with these arguments in the place of {@link DEVICE}. */
  define(node: MachineNode, args?: readonly string[]): Promise<void>
  /** Moves the guest to the other node, and causes a fault at that moment. A fault at `arrived` is over before the target goes on. */
  move(
    fault?: { readonly at: Moment | StandbyMoment; readonly cause: () => Promise<unknown> },
    isPrepared?: boolean,
  ): Promise<MigrationReport>
  /** Begins a move whose source cancels it or dies as soon as the guest is paused. A fault from outside could come too late. */
  moveUntilPause(fault: 'cancel' | 'die'): Promise<MigrationReport>
  /** Starts the nodes that were killed. */
  restart(options?: Pick<NodeOptions, 'mode'>): Promise<void>
  /** Waits until all has settled, and checks that one guest runs, that two never ran, and that it has lost nothing. */
  expectOneGuest(): Promise<void>
}

export const DEVICE: readonly string[] = ['-device', 'virtio-rng-pci']
/** The kernel clears the memory that it frees, which leaves less to move. */
const GUEST = { disks: [{ size: '64MiB' }], kernelArgs: ['init_on_free=1'] }
const RECORDS = 500
const SETTLE = { timeout: 90_000, interval: 50 }

export async function startTwoNodes(options: Pick<NodeOptions, 'mode'> = {}): Promise<TwoNodes> {
  const lab = await openGuestLab()
  const watch = await watchQemus(join(lab.directory, 'watch'))
  const { definition } = await lab.define()
  const nodeOf = (id: string): MachineNode => new MachineNode(id, lab.directory, join(lab.directory, `machines-${id}`))
  let owner = nodeOf('a')
  let other = nodeOf('b')
  let comparisons = 0
  const differences: string[] = []

  const define = async ({ id }: MachineNode, args = DEVICE): Promise<void> =>
    void (await lab.define({ ...GUEST, args: [...watch.args(definition.memory), ...args] }, `machines-${id}`))
  const restart = async (settings = options): Promise<void> =>
    void (await Promise.all([owner.isAlive || owner.start(other, settings), other.isAlive || other.start(owner, settings)]))
  const compare = async (): Promise<string | undefined> => {
    const disks = [owner, other].map(({ folder }) => join(folder, 'disk-0.qcow2'))
    const [pages, disk] = await Promise.all([
      differingPages(lab.processes()),
      promisify(execFile)('qemu-img', ['compare', '-U', ...disks]).then(
        () => '',
        (error) => `${error.stdout}${error.stderr}`,
      ),
    ])
    return pages.length === 0 && disk === ''
      ? undefined
      : `${pages.length} pages differ (${pages.slice(0, 8).join()}); disk: ${disk || 'equal'}`
  }

  for (const node of [owner, other]) await Promise.all([node.listen(), define(node)])
  await restart()
  await owner.call('run')
  const bootId = await lab.bootId()
  await lab.writeFiles(16)
  await fillGuest(lab.redisPort, RECORDS)
  const client = await startGuestClient(lab.redisPort, { records: RECORDS, writesPerSecond: 10 })
  await lab.shell('until [ -e /sums/written-1 ]; do sleep 0.1; done')

  return {
    lab,
    client,
    define,
    restart,
    get owner() {
      return owner
    },
    get other() {
      return other
    },
    get comparisons() {
      return comparisons
    },
    async move(fault, isPrepared = false) {
      const source = owner
      const target = other
      let caused: Promise<unknown> | undefined
      let compared: Promise<unknown> | undefined
      const reach = (moment: string): Promise<unknown> | undefined => (moment === fault?.at ? (caused ??= fault.cause()) : undefined)
      const onArrival = async (): Promise<void> => {
        const difference = await compare().catch(String)
        if (difference === undefined) comparisons++
        await reach('arrived')
        await target.call('compared').catch(() => undefined)
        // After a fault the source may have gone on during the comparison. A difference counts if this copy is then the one that runs.
        if (difference !== undefined) differences.push(difference)
      }
      differences.length = 0
      source.on('progress', ({ phase, rawBytes }) => void ((phase !== 'copying' || rawBytes > 0) && reach(phase)))
      target.on('arrived', () => void (compared = onArrival()))
      source.on('warming', () => void reach('warming'))
      try {
        if (isPrepared) {
          // The order follows whatever has become of the standby.
          await source.call('prepare', { to: target.id }).catch((error: unknown) => caused ?? Promise.reject(error))
          await Promise.all([reach('standby'), caused])
          void reach('ordered')
        }
        return await source.call<MigrationReport>('migrate', { to: target.id })
      } finally {
        source.removeAllListeners('progress').removeAllListeners('warming')
        await Promise.all([caused, compared])
        // An order that is refused at once leaves the standby.
        if (isPrepared) await source.call('unprepare')
      }
    },
    moveUntilPause: (inPause) => owner.call('migrate', { to: other.id, inPause }),
    async expectOneGuest() {
      const situation = async (): Promise<object> => {
        const states = await Promise.all([owner, other].map((node) => node.call<string | undefined>('state')))
        const here = states.filter((state) => state !== undefined && state !== 'moved')
        return { here, qemus: lab.processes().length, running: watch.running }
      }
      await expect.poll(situation, SETTLE).toEqual({ here: ['running'], qemus: 1, running: 1 })
      other.removeAllListeners('arrived')
      if ((await other.call('state')) === 'running') {
        expect(differences).toEqual([])
        ;[owner, other] = [other, owner]
      }
      await client.answers(2)
      expect({ wrong: client.wrong, records: await client.checkRecords(), guests: watch.mostAtOnce() }).toEqual({
        wrong: 0,
        records: 0,
        guests: 1,
      })
      const { good, bad } = await lab.checkFiles()
      expect({ bad, hasFiles: good > 0, bootId: await lab.bootId() }).toEqual({ bad: 0, hasFiles: true, bootId })
    },
    async [Symbol.asyncDispose]() {
      client[Symbol.dispose]()
      await Promise.all([owner.close(), other.close()])
      await lab[Symbol.asyncDispose]()
      watch[Symbol.dispose]()
    },
  }
}
