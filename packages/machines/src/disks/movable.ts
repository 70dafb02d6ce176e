// What keeps a running machine from moving: all that would be lost, stopped or left behind, and all that would make its QEMU fail.
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineDefinition } from '../qemu/definition.js'
import type { MachineFiles, MachineRecord } from '../qemu/machine-files.js'
import { hasNoFile } from '../qemu/machine-site.js'
import { obstaclesInMemory } from '../qemu/memory-padding.js'
import { obstaclesToServer } from '../qemu/own-server.js'
import { type QemuProcess } from '../qemu/qemu-process.js'
import type { Qmp } from '../qemu/qmp.js'
import { type DiskStatus, OWN_PREFIX, readDisks } from './disk-bitmaps.js'
import { type Drive, readDrives } from './open-drives.js'

/** The run states from which QEMU can go to `finish-migrate`. From any other it aborts, and the guest is lost. */
const CAN_GO_ON = ['running', 'paused', 'suspended', 'io-error', 'prelaunch', 'debug', 'watchdog']
/** These can too. But such a guest cannot be let run for a moment, which is how QEMU takes its other drives over. */
const NEEDS_RESET = ['internal-error', 'guest-panicked', 'shutdown']
/** The capabilities that the driver sets, and those that leave the stream as it is. */
const KNOWN_CAPABILITIES = [
  ...['events', 'late-block-activate', 'pause-before-switchover', 'return-path', 'switchover-ack'],
  ...['auto-converge', 'dirty-limit', 'postcopy-blocktime', 'rdma-pin-all', 'zero-blocks'],
]

const Migration = v.object({ status: v.optional(v.string()), 'blocked-reasons': v.optional(v.array(v.string()), []) })
const Capabilities = v.array(v.object({ capability: v.string(), state: v.boolean() }))
const Children = v.array(v.object({ name: v.string(), type: v.string() }))
const Tasks = v.array(v.object({ id: v.string(), type: v.string(), status: v.optional(v.string()) }))

interface Storage {
  readonly disks: readonly DiskStatus[]
  readonly drives: readonly Drive[]
  readonly jobs: readonly Task[]
  readonly shares: readonly Task[]
}

interface Task {
  readonly id: string
  readonly type: string
  readonly status?: string | undefined
}

/** The statuses of `query-migrate` in which no migration is in progress. */
export const MIGRATION_OVER: readonly (string | undefined)[] = [undefined, 'none', 'completed', 'failed', 'cancelled']

/**
 * Checks a machine before it is described to a target.
 *
 * @returns its drives
 * @throws `ERR_MIGRATION_UNSUPPORTED` with all reasons
 */
export async function requireMovable(qemu: QemuProcess, files: MachineFiles, { definition, id }: MachineRecord): Promise<readonly Drive[]> {
  const { qmp } = qemu
  const storage = await readStorage(qmp, definition)
  const { drives } = storage
  const [status, ...reasons] = await Promise.all([
    qmp.status(),
    obstaclesToStream(qmp),
    definition.disks.length > 0 ? obstaclesToServer(qemu) : Promise.resolve([]),
  ])
  const canMove = CAN_GO_ON.includes(status) || (NEEDS_RESET.includes(status) && drives.every(({ kind }) => kind === 'disk'))
  refuseFor(id, [
    ...(canMove ? [] : [`QEMU cannot move it in the state ${status} (resume, reboot or stop it first)`]),
    ...reasons.flat(),
    ...additions(storage),
    ...detachedDisks(files, definition),
    ...obstaclesInMemory(definition, !hasNoFile(definition.name)),
  ])
  return drives
}

/** Asks all its questions at once, since the guest may be waiting. */
export async function readStorage(qmp: Qmp, definition: MachineDefinition): Promise<Storage> {
  const [disks, drives, jobs, shares] = await Promise.all([
    readDisks(qmp, definition),
    readDrives(qmp, definition),
    qmp.query(Tasks, 'query-jobs'),
    qmp.query(Tasks, 'query-block-exports'),
  ])
  return { disks, drives, jobs, shares }
}

/** Checks again when all is sent, since a monitor can change a machine while it moves. */
export function requireStillMovable(id: string, described: readonly Drive[], storage: Storage): void {
  const nodesOf = (all: readonly Drive[]): string =>
    all.map(({ image, name, node }) => `${name} ${node} ${image['virtual-size']}`).join('\n')
  const isSame = nodesOf(storage.drives) === nodesOf(described)
  refuseFor(id, [...(isSame ? [] : ['a drive, its size or its medium was changed during the move (try again)']), ...additions(storage)])
}

/** Says of each disk that lies in the directory, but has been taken out of the definition, that it would stay behind. */
export function detachedDisks(files: MachineFiles, definition: MachineDefinition): readonly string[] {
  const paths = files.presentDisks().filter((path) => !files.disksOf(definition).includes(path))
  return paths.map((path) => `${path} is not among its "disks" and would stay behind (list it again, or move that file elsewhere)`)
}

async function obstaclesToStream(qmp: Qmp): Promise<readonly string[]> {
  const [migration, capabilities, ...early] = await Promise.all([
    qmp.query(Migration, 'query-migrate'),
    qmp.query(Capabilities, 'query-migrate-capabilities'),
    earlyDevices(qmp, '/machine/peripheral'),
    earlyDevices(qmp, '/machine/peripheral-anon'),
  ])
  const unknown = capabilities.filter(({ capability, state }) => state && !KNOWN_CAPABILITIES.includes(capability))
  return [
    ...migration['blocked-reasons'],
    ...(MIGRATION_OVER.includes(migration.status) ? [] : ['its QEMU is in a migration already (wait for it, or cancel it)']),
    ...unknown.map(({ capability }) => `the capability ${capability} changes QEMU's stream (turn it off with migrate-set-capabilities)`),
    ...early.flat().map((path) => `the virtio-mem device ${path} sends its state before the memory (give it x-early-migration=off)`),
  ]
}

/** The devices that would make the stream begin with another section than `ram`. QEMU before 8.0 does not have the property. */
async function earlyDevices(qmp: Qmp, parent: string): Promise<readonly string[]> {
  const paths: string[] = []
  for (const { name, type } of await qmp.query(Children, 'qom-list', { path: parent })) {
    if (!type.startsWith('child<virtio-mem')) continue
    const path = `${parent}/${name}`
    if (await qmp.call('qom-get', { path, property: 'x-early-migration' }).catch(() => false)) paths.push(path)
  }
  return paths
}

/** What the user has added to the drives of a QEMU, and no move carries. */
function additions({ disks, drives, jobs, shares }: Storage): readonly string[] {
  const own = disks.map(({ node }) => node)
  const snapshots = new Set(drives.flatMap(({ image, kind }) => (kind === 'disk' ? (image.snapshots ?? []) : [])).map(({ name }) => name))
  const written = drives.filter(({ isReadOnly, kind }) => kind === 'other' && !isReadOnly)
  const lost = (what: string, name: string, remedy: string): string => `${what} ${JSON.stringify(name)} would be lost (${remedy})`
  return [
    ...written.map(({ image }) => `it writes to ${image.filename}, which is not among its "disks" and would stay behind`),
    ...[...snapshots].map((name) => lost('the snapshot', name, 'delete it with delvm, or with qemu-img snapshot -d while it is off')),
    ...disks.flatMap(({ node, userBitmaps }) =>
      userBitmaps.map((name) => lost(`${node}'s bitmap`, name, 'remove it with block-dirty-bitmap-remove')),
    ),
    ...jobs.flatMap(({ id, status, type }) =>
      status === 'concluded' || id.startsWith(OWN_PREFIX) ? [] : [lost(`the ${type} job`, id, 'wait for it, or cancel it')],
    ),
    ...shares.flatMap(({ id, type }) =>
      type === 'nbd' && (own.includes(id) || id.startsWith(OWN_PREFIX))
        ? []
        : [lost(`the ${type} export`, id, 'remove it with block-export-del')],
    ),
  ]
}

function refuseFor(id: string, reasons: readonly string[]): void {
  if (reasons.length > 0) throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', `the machine ${id} cannot move: ${reasons.join('; ')}`)
}
