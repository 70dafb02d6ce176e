import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { runProgram } from '../../../harness/program.js'
import type { Case, Measurement, Metric } from '../../../harness/suite.js'
import { openWanLab, type WanLab } from '../../../wanlab/lab.js'
import type { WanSettings } from '../../../wanlab/settings.js'
import { joinByVxlan } from '../../ports/networks.js'
import { LateWatch } from '../../wan/late.js'
import { contendersOf, randomImage } from '../bare-cases.js'
import { holdMemory, TOUCH_METRICS } from '../held-memory.js'
import { type MachineFolder, openMachineFolder } from '../machine-folder.js'
import { type MoveMeter, openMoveMeter } from '../move-meter.js'
import type { MovableMachine, Mover, Stage } from '../mover.js'
import { linkMiB } from '../moves-case.js'
import { measurePreparing, PREPARING_METRICS } from '../preparing.js'
import { disksIn } from '../saved-machine.js'
import { type Client, PING_MS, READS_PER_SECOND, startClient, WRITES_PER_SECOND } from './client.js'
import { GUEST_ADDRESS, type SavedServer, savedServer } from './saved-server.js'
import type { ServerRecipe } from './server-recipes.js'

export interface ServerPlan {
  readonly recipe: ServerRecipe
  readonly link: WanSettings
  readonly isDurable?: boolean
  /** How many random bytes the disk has behind the guest's file system. @defaultValue none, or some for a replica */
  readonly extraBytes?: number
  /** Whether the link's rate is limited only when the replica is made. The nodes then expect too much of it. @defaultValue false */
  readonly isLimitedLate?: boolean
}

interface Run extends ServerPlan {
  readonly server: SavedServer
  readonly late: LateWatch
  /** Whether the nodes prepare the move, whose figures then count from its order. @defaultValue false */
  readonly isPrepared?: boolean
  readonly short: boolean
}

const LOWER: readonly Metric[] = Object.entries({
  bytes: 'MiB',
  time: 'ms',
  'time until all copies are current': 'ms',
  'longest wait': 'ms',
  stopped: 'ms',
  'all processor time': 'ms',
}).map(([name, unit]) => ({ name, unit, better: 'lower', exact: false }))
/** The answers show whether the guest has kept up with its client, and so whether all movers had the same work. */
const METRICS: readonly Metric[] = [
  ...LOWER,
  { name: 'answers', unit: 'a second', better: 'higher', exact: false },
  ...PREPARING_METRICS,
  ...TOUCH_METRICS,
]
/** The client works before a move and after it, since the emulator must translate the guest's code again in each new process. */
const WATCH_MS = { before: 4_000, after: 2_000, short: 200 } as const
/** The first copy of a disk takes the link for about this long, by which the nodes measure it. All but those bytes come from a local image. */
const FIRST_COPY_SECONDS = 2
const COMPARE = { attempts: 5, pauseMs: 1_500 } as const
const UNLIMITED = { rateBitsPerSecond: 0 } as const satisfies WanSettings

/** Moves a server while its client works. Without a replica, both nodes have the image as which its disk began. */
export function serverCase(name: string, plan: ServerPlan, movers: readonly Mover[], measure: typeof measureRun = measureRun): Case {
  const copiedMiB = plan.isDurable ? Math.ceil((FIRST_COPY_SECONDS * (plan.link.rateBitsPerSecond ?? 0)) / 8 / 2 ** 20) : 0
  return caseOf(name, { extraBytes: copiedMiB * 2 ** 20, ...plan }, movers, measure)
}

/** The same move as it is, and prepared by our nodes. Their peers do the same in both cases, so the second takes the runs that the first has made. */
export function plainAndPreparedCases(names: readonly [string, string], plan: ServerPlan, movers: readonly Mover[]): readonly [Case, Case] {
  const unshown = new Map(movers.map((mover) => [mover, new Array<Measurement>()]))
  const measurePlain: typeof measureRun = async (mover, run) => {
    const measurement = await measureRun(mover, run)
    unshown.get(mover)?.push(measurement)
    return measurement
  }
  const measurePrepared: typeof measureRun = async (mover, run) =>
    mover.ours ? measureRun(mover, { ...run, isPrepared: true }) : (unshown.get(mover)?.shift() ?? measureRun(mover, run))
  return [serverCase(names[0], plan, movers, measurePlain), serverCase(names[1], plan, movers, measurePrepared)]
}

/** Compares the move of a server with the plan's `extraBytes` with the same move without them. */
export function fullerDiskCase(name: string, plan: ServerPlan, mover: Mover): Case {
  const movers = [mover, { ...mover, name: 'without them', ours: false }]
  // The extra bytes would take minutes to cross the link.
  return caseOf(name, { ...plan, isLimitedLate: true }, movers, (one, run) => measureRun(one, one.ours ? run : { ...run, extraBytes: 0 }))
}

function caseOf(name: string, plan: ServerPlan, movers: readonly Mover[], measure: typeof measureRun): Case {
  return {
    name,
    metrics: METRICS,
    // Each run has new processes, so there is nothing to warm up.
    warmups: 0,
    async open(context) {
      const { recipe, extraBytes = 0 } = plan
      const run = { ...plan, server: await savedServer(recipe), late: new LateWatch(context), short: context.short }
      const client = `a client reads ${READS_PER_SECOND} records each second, writes ${WRITES_PER_SECOND}, and pings every ${PING_MS} ms`
      const kind = [recipe.description, client, ...(extraBytes > 0 ? ['its disk has further random bytes'] : [])].join('; ')
      return {
        data: { kind, bytes: recipe.memoryMiB * 2 ** 20 + extraBytes },
        contenders: contendersOf(movers, (mover) => measure(mover, run)),
        [Symbol.asyncDispose]: () => run.late[Symbol.asyncDispose](),
      }
    },
  }
}

async function measureRun(mover: Mover, run: Run): Promise<Measurement> {
  const { extraBytes = 0, late, link, recipe, server, short } = run
  const beganMs = performance.now()
  await using wan = await openWanLab({ ...link, ...(run.isLimitedLate && UNLIMITED) })
  await joinByVxlan(wan)
  using temporary = await openMachineFolder()
  const stage = stageOf(run, temporary, wan)
  using meter = await openMoveMeter(stage.lab)
  await using moving = await mover.start({ ...stage, lab: meter.lab })
  const started = secondsSince(beganMs)
  await moving.replicaOn?.('b')
  const replicated = secondsSince(beganMs)
  // The copies of the disk must not be written out during the move.
  await runProgram('sync', ['--file-system', temporary.directory])
  await wan.set(link)
  // The client stays on side a, and reaches the guest through the ports of the node there, or through the bridges.
  await using client = await startClient(wan, moving.nodePids.length > 0 ? '127.0.0.1' : GUEST_ADDRESS)
  await client.connect(recipe.service, recipe.warmWrites)
  await client.begin()
  await using memory = holdMemory(recipe.memoryMiB * 2 ** 20)
  await delay(short ? WATCH_MS.short : WATCH_MS.before)
  const touches = await memory.offer()
  const setUp = secondsSince(beganMs)
  const prepare = async (): Promise<void> => moving.prepare?.('a', 'b')
  const watched = { nodePids: moving.nodePids, wan, short, takeLongestWaitMs: () => client.takeLongestWaitMs() }
  const preparing = run.isPrepared ? await measurePreparing(prepare, watched) : {}
  const measurement = await late.during(wan, () => measureMove(moving, { client, meter, short, wan }))

  const movedMs = performance.now()
  await wan.set({ ...UNLIMITED, rttMs: 0 })
  await client.finish(true)
  const fingerprint = await client.shell(recipe.fingerprint)
  if (fingerprint !== server.fingerprint) throw new Error(`the guest has read ${fingerprint}, and not ${server.fingerprint}`)
  if (moving.replicaOn !== undefined) {
    // The guest writes no more, and its answer leaves only when the replica has all its writes.
    await client.shell("busybox fsfreeze --freeze $(grep '^/dev/vda ' /proc/mounts | cut -d ' ' -f 2)")
    await whenEqual([...(await moving.replicaOn('a')), ...moving.disksOn('b')])
  }
  if (extraBytes > 0) {
    const random = `driver=qcow2,force-share=on,file.filename=${await randomImage(extraBytes)}`
    await runProgram('qemu-img', ['compare', '-U', '--image-opts', random, extraPartOf(moving.disksOn('b')[0] ?? '', run)])
  }
  console.error(
    `  started after ${started} s, copied after ${replicated} s, set up after ${setUp} s, checked in ${secondsSince(movedMs)} s`,
  )
  return { ...measurement, ...preparing, ...touches }
}

/** After a move, a replica has its first writes only in its journal for a moment. */
async function whenEqual(disks: readonly string[]): Promise<void> {
  for (let attempt = 1; attempt <= COMPARE.attempts; attempt++) {
    try {
      return void (await runProgram('qemu-img', ['compare', '-U', ...disks]))
    } catch (error) {
      if (attempt === COMPARE.attempts) throw error
      await delay(COMPARE.pauseMs)
    }
  }
}

function secondsSince(ms: number): string {
  return ((performance.now() - ms) / 1000).toFixed(0)
}

async function measureMove(
  moving: MovableMachine,
  { client, meter, short, wan }: { readonly client: Client; readonly meter: MoveMeter; readonly short: boolean; readonly wan: WanLab },
): Promise<Measurement> {
  await client.takeLongestWaitMs()
  const beforeMiB = await linkMiB(wan)
  const answersBefore = await client.answers()
  const metered = meter.begin()
  const beganMs = performance.now()
  await moving.move('a', 'b')
  const time = performance.now() - beganMs
  const answers = (1000 * ((await client.answers()) - answersBefore)) / time
  const watched = delay(short ? WATCH_MS.short : WATCH_MS.after)
  await moving.replicaOn?.('a')
  const currentMs = performance.now() - beganMs
  await watched
  const bytes = (await linkMiB(wan)) - beforeMiB
  return {
    bytes,
    time,
    answers,
    ...metered(),
    'time until all copies are current': currentMs,
    'longest wait': await client.takeLongestWaitMs(),
  }
}

function stageOf(run: Run, { directory, folder }: MachineFolder, wan: WanLab): Stage {
  const { extraBytes = 0, isDurable, server } = run
  const diskBytes = [server.diskBytes]
  const define: Stage['lab']['define'] = async ({ args = [] } = {}) => {
    const disks = server.definition.disks.map((disk) => (isDurable ? { ...disk, from: server.disk } : disk))
    const definition = { ...server.definition, disks, args: [...server.definition.args, ...args] }
    // The state was saved with QEMU's default processor.
    await writeFile(join(folder, 'guest.json'), JSON.stringify({ ...definition, cpu: 'qemu64' }))
    return { folder, definition }
  }
  const placeDisks: Stage['machine']['placeDisks'] = async (place) => {
    const [disk = ''] = disksIn(place, diskBytes)
    await mkdir(place, { recursive: true })
    await copyFile(server.disk, disk)
    if (extraBytes > 0)
      await runProgram('qemu-img', ['convert', '-n', await randomImage(extraBytes), '--target-image-opts', extraPartOf(disk, run)])
    return [disk]
  }
  return { lab: { directory, define }, machine: { guest: {}, loadArgs: server.loadArgs, diskBytes, placeDisks }, wan, isDurable }
}

/** Returns the options with which qemu-img opens only the extra bytes of a disk. */
function extraPartOf(disk: string, { extraBytes, server }: Run): string {
  return `driver=raw,offset=${server.image.diskBytes},size=${extraBytes},file.driver=qcow2,file.file.filename=${disk}`
}
