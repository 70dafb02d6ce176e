import type { Case, Suite, SuiteContext } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import type { WanSettings } from '../wanlab/settings.js'
import { debianDisk } from './machines/debian-files.js'
import { dwcpMover } from './machines/dwcp-mover.js'
import type { Mover } from './machines/mover.js'
import { movesCase } from './machines/moves-case.js'
import { QEMU } from './machines/plain-qemu.js'
import { canGoOn, guestObstacle } from './machines.js'
import { clusterCase } from './placement/cluster.js'
import { hasCluster, NO_CLUSTER } from './placement/recorded.js'
import { lossyCase, lower, memoryCase, tlsCase } from './upgrade/moves.js'
import { flagsFile, VERSIONS } from './upgrade/pair.js'
import { stateCase } from './upgrade/state-case.js'

const MIB = 2 ** 20
const LINK = { rttMs: 40, rateBitsPerSecond: 500e6, queueMs: 50, lossRatio: 0 } as const satisfies WanSettings
const PLACERS: Readonly<Record<string, string>> = { itp: 'v3', 'first fit (v1)': 'v1' }

export const suite: Suite = {
  name: 'upgrade',
  purpose: 'The same nodes with the default flags (v3) and with forceV1Mode (v1), in turn.',
  tools: [QEMU],
  async cases(context) {
    const hasLab = canGoOn(context, 'the WAN lab', (await labObstacle())?.message)
    const inLab = [lossyCase('lossy link', { ...LINK, lossRatio: 0.01 }), memoryCase('memory', LINK), stateCase('state', LINK)]
    return [...(hasLab ? [...inLab, ...(await diskCases(context))] : []), tlsCase('TLS'), ...(await placementCases(context))]
  },
}

async function diskCases(context: SuiteContext): Promise<readonly Case[]> {
  if (!context.wanted('disk') || !canGoOn(context, 'machines', await guestObstacle())) return []
  const disk = await debianDisk((context.short ? 16 : 128) * MIB)
  const movers = VERSIONS.map(
    (version): Mover => ({
      name: version,
      ours: version === 'v3',
      start: async (stage) => dwcpMover(version, { flags: await flagsFile(stage.lab.directory, version) }).start(stage),
    }),
  )
  const metrics = ['first move', 'way back'].flatMap((move) => [lower(`${move}: time`, 'ms'), lower(`${move}: bytes`, 'MiB')])
  const machine = { memoryMiB: 128, records: 5000, dataDiskBytes: disk.bytes }
  const link = { ...LINK, rateBitsPerSecond: 100e6 }
  return [{ ...movesCase({ name: 'disk', metrics, machine, movers, dataDisk: disk.path, link, comesBack: 'all' }), runs: 1 }]
}

/** The flag for placement chooses between these two policies of the suite `placement`. */
async function placementCases(context: SuiteContext): Promise<readonly Case[]> {
  if (!(await hasCluster())) {
    context.note(NO_CLUSTER)
    return []
  }
  const all = clusterCase('placement', 'default')
  const open: Case['open'] = async (given) => {
    const opened = await all.open(given)
    return {
      ...opened,
      contenders: opened.contenders.flatMap((one) => (one.name in PLACERS ? { ...one, name: PLACERS[one.name] ?? '' } : [])),
    }
  }
  return [{ ...all, metrics: all.metrics.slice(0, 1), open }]
}
