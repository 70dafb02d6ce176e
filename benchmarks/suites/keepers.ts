import { existsSync } from 'node:fs'
import { quantileOf } from '../harness/statistics.js'
import type { Case, Contender, Metric, Suite } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { openWanLab } from '../wanlab/lab.js'
import type { WanSettings } from '../wanlab/settings.js'
import { DISK_BYTES, type KeptGuest, MKE2FS, startDurableGuest, startMirroredGuest } from './keepers/kept-guest.js'
import { QEMU } from './machines/plain-qemu.js'
import { canGoOn, guestObstacle } from './machines.js'
import { Stage } from './programs/stage.js'
import { rejectLate } from './wan/late.js'

const LINK = { rttMs: 40, rateBitsPerSecond: 100e6, queueMs: 50, lossRatio: 0 } as const satisfies WanSettings
const DATA = { kind: 'a guest of 128 MiB whose Redis raises a counter, and syncs each write to ext4', bytes: DISK_BYTES }
const TIMEOUT_MS = 600_000
const WRITE = 'median write'
const BOOT = 'until the guest begins to boot'
const ANSWER = 'until Redis answers'

const metric = (name: string): Metric => ({ name, unit: 'ms', better: 'lower', exact: false })

const syncedWrite: Case = {
  name: 'a synced write, with the keeper 40 ms away',
  metrics: [metric(WRITE)],
  async open(context) {
    const stage = new Stage()
    const contender = (name: string, ours: boolean, guest: KeptGuest): Contender => ({
      name,
      ours,
      async run() {
        const times = await guest.write(context.short ? 5 : 50)
        if (Math.min(...times) < LINK.rttMs) throw new Error(`a write was answered after ${Math.min(...times)} ms, before its copy had it`)
        return { [WRITE]: quantileOf(times, 0.5) }
      },
    })
    try {
      const wan = stage.hold(await openWanLab(LINK))
      const durable = await startDurableGuest(wan, stage)
      const mirrored = await startMirroredGuest(wan, stage)
      await wan.resetStats()
      return {
        data: DATA,
        contenders: [contender('dwcp', true, durable), contender('QEMU, write-blocking mirror', false, mirrored)],
        async [Symbol.asyncDispose]() {
          await using _stage = stage
          await rejectLate(wan, context)
        },
      }
    } catch (error) {
      await stage[Symbol.asyncDispose]()
      throw error
    }
  },
}

const WRITES_BEFORE = 10

const takeOver: Case = {
  name: "the host's death, with the keeper 40 ms away",
  metrics: [metric(BOOT), metric(ANSWER)],
  // Each run has new processes, so there is nothing to warm up.
  warmups: 0,
  async open() {
    const run: Contender['run'] = async () => {
      await using stage = new Stage()
      const guest = await startDurableGuest(stage.hold(await openWanLab(LINK)), stage)
      await guest.write(WRITES_BEFORE)
      const { diedMs } = await guest.loseHost()
      const bootMs = performance.now() - diedMs
      const count = await guest.readOnKeeper()
      if (count !== WRITES_BEFORE) throw new Error(`the keeper has ${count} of ${WRITES_BEFORE} answered writes`)
      return { [BOOT]: bootMs, [ANSWER]: performance.now() - diedMs }
    }
    return {
      data: DATA,
      contenders: [{ name: 'dwcp', ours: true, timeoutMs: TIMEOUT_MS, run }],
      [Symbol.asyncDispose]: async () => undefined,
    }
  },
}

export const suite: Suite = {
  name: 'keepers',
  purpose: "A durable machine with a distant keeper answers writes, beside QEMU's write-blocking mirror, and loses its host.",
  tools: [QEMU],
  async cases(context) {
    const noTool = existsSync(MKE2FS) ? undefined : `${MKE2FS} is not installed`
    const obstacle = noTool ?? (await guestObstacle()) ?? (await labObstacle())?.message
    return canGoOn(context, 'durable machines', obstacle) ? [syncedWrite, takeOver] : []
  },
}
