import { buildGuest } from '@dwcp/cli/internal/guest'
import type { NodeOptions } from '@dwcp/core'
import { CorpusAbsent } from '../corpora/corpora-folder.js'
import { isInstalled } from '../harness/machine.js'
import type { Case, Metric, Suite, SuiteContext } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import type { WanSettings } from '../wanlab/settings.js'
import { fullDiskCase, programFilesCase } from './machines/bare-cases.js'
import { debianDisk, debianFiles } from './machines/debian-files.js'
import { drainCase } from './machines/drain-case.js'
import { dwcpMover } from './machines/dwcp-mover.js'
import { idleCase } from './machines/idle-case.js'
import { largeDiskCase } from './machines/large-disk-case.js'
import { largeMemoryCase } from './machines/large-memory-case.js'
import type { Mover } from './machines/mover.js'
import { movesCase } from './machines/moves-case.js'
import { STAGE_METRICS } from './machines/pipe-stages.js'
import { QEMU } from './machines/plain-qemu.js'
import { qemuMover } from './machines/qemu-mover.js'
import { rewritingCase } from './machines/rewriting-case.js'
import { fullerDiskCase, plainAndPreparedCases, serverCase } from './machines/servers/server-cases.js'
import { APPLICATION_HOST, DATABASE, debianObstacle, SMALL_SERVER } from './machines/servers/server-recipes.js'
import { thinDiskCase } from './machines/thin-disk-case.js'

const MIB = 2 ** 20
const SLOW_LINK = { rttMs: 40, rateBitsPerSecond: 100e6, queueMs: 50, lossRatio: 0 } as const satisfies WanSettings
const LAN = { rttMs: 0.5, rateBitsPerSecond: 1e9, queueMs: 5, lossRatio: 0 } as const satisfies WanSettings
const SLOW = '100 Mbit/s and 40 ms'
const FAST = '1 Gbit/s and 0.5 ms'
const PREPARED = 'prepared, 1 Gbit/s'
const LINKS = { [SLOW]: SLOW_LINK, [FAST]: LAN } as const
const TCP_ONLY = { carriers: [] } as const

const metric = (name: string, unit: string): Metric => ({ name, unit, better: 'lower', exact: false })
/** The guest runs by the clock, so not even the bytes are the same in two runs. */
const METRICS: readonly Metric[] = [
  ...['first move', 'way back'].flatMap((move) => [
    metric(`${move}: bytes`, 'MiB'),
    metric(`${move}: time`, 'ms'),
    ...['longest wait', 'stopped', 'all processor time'].map((figure) => metric(`${move}: ${figure}`, 'ms')),
  ]),
  ...['bytes', 'time'].map((figure) => metric(`way back, of the first move: ${figure}`, '%')),
  metric("way back, against QEMU's first move: time", 'ms'),
  metric('memory of a node', 'MiB'),
]

/** A run of the large cases takes minutes, so there is only one unless `--runs` asks for more. */
const once = (plan: Case): Case => ({ ...plan, runs: 1 })

/** Nodes of the last release are no peer, and take part only where `DWCP_RELEASED` names their build. */
const released = (options: Pick<NodeOptions, 'carriers'> = {}): readonly Mover[] =>
  process.env['DWCP_RELEASED'] === undefined ? [] : [dwcpMover('last release', { ...options, isReleased: true })]

export const suite: Suite = {
  name: 'machines',
  purpose: "Emulated machines move between two nodes, plaintext unless a case says TLS, beside QEMU's own migration of the same machine.",
  tools: [QEMU],
  async cases(context) {
    if (!canGoOn(context, 'machines', await guestObstacle())) return []
    const { short } = context
    const guest = short ? { memoryMiB: 128, records: 5_000 } : { memoryMiB: 512, records: 60_000 }
    const loopback = movesCase({
      name: '512 MiB, loopback',
      metrics: METRICS,
      machine: guest,
      comesBack: 'ours',
      movers: [dwcpMover('default'), dwcpMover('TCP only', TCP_ONLY), qemuMover('plain TCP')],
    })
    const lan = movesCase({
      name: `512 MiB there and back, ${FAST}`,
      metrics: [...METRICS, ...STAGE_METRICS],
      machine: guest,
      link: LAN,
      comesBack: 'ours',
      movers: [
        dwcpMover('dwcp'),
        ...released(),
        qemuMover('plain TCP'),
        qemuMover('multifd with zstd, 2 channels'),
        qemuMover('multifd with zstd'),
      ],
    })
    const rewriting = rewritingCase('a guest that outruns 1 Gbit/s', LAN, [
      dwcpMover('dwcp'),
      qemuMover('auto-converge'),
      qemuMover('auto-converge in large steps'),
    ])
    const drain = drainCase(`four guests of 512 MiB leave a host, ${PREPARED}`, guest, LAN)
    const hasLab = canGoOn(context, 'the WAN lab', (await labObstacle())?.message)
    return [
      ...(hasLab
        ? [...(await slowCases(context, guest)), lan, rewriting, ...(await serverCases(context)), drain, ...largeMemoryCases(context)]
        : []),
      loopback,
      idleCase('an idle machine with 16 GiB', short ? 256 : 16_384),
      ...(await programFilesCases(context)),
      fullDiskCase('disk with 4 GiB', (short ? 32 : 4096) * MIB, [dwcpMover('dwcp', TCP_ONLY), qemuMover('mirror')]),
      thinDiskCase('thin disk of 8 TiB'),
      once(largeDiskCase('disk with 10 GiB', short ? 64 * MIB : 10_240 * MIB)),
    ]
  },
}

async function slowCases(context: SuiteContext, guest: { readonly memoryMiB: number; readonly records: number }): Promise<readonly Case[]> {
  const { short } = context
  const slow = { metrics: METRICS, link: SLOW_LINK, movers: [dwcpMover('dwcp'), ...released(), qemuMover('multifd with zstd')] }
  const cases = [movesCase({ ...slow, name: `512 MiB there and back, ${SLOW}`, machine: guest, comesBack: 'all' })]
  const large = `2 GiB with program files, ${SLOW}`
  const withDisk = `disk with Debian's files, ${SLOW}`
  try {
    if (context.wanted(large)) {
      const heldFiles = await debianFiles('programs', (short ? 16 : 1536) * MIB)
      cases.push(once(movesCase({ ...slow, name: large, machine: { ...guest, memoryMiB: short ? 160 : 2048, heldFiles } })))
    }
    if (context.wanted(withDisk)) {
      const disk = await debianDisk((short ? 16 : 1024) * MIB)
      const movers = [dwcpMover('dwcp'), qemuMover('mirror, multifd with zstd')]
      cases.push(
        once(movesCase({ ...slow, name: withDisk, movers, machine: { ...guest, dataDiskBytes: disk.bytes }, dataDisk: disk.path })),
      )
    }
  } catch (error) {
    if (!(error instanceof CorpusAbsent)) throw error
    context.note(`without Debian's files: ${error.message}`)
  }
  return cases
}

async function serverCases(context: SuiteContext): Promise<readonly Case[]> {
  const { short } = context
  if (!short && !canGoOn(context, 'the Debian guests', await debianObstacle())) return []
  const ours = dwcpMover('dwcp', TCP_ONLY)
  const nodes = [ours, ...released(TCP_ONLY)]
  const qemus = [
    qemuMover('shared disk, multifd with zstd, 2 channels'),
    ...(short ? [] : [qemuMover('shared disk, multifd with zstd, 4 channels')]),
  ]
  const first = short ? SMALL_SERVER : APPLICATION_HOST
  const cases = (short ? [first] : [first, DATABASE]).flatMap((recipe) => {
    const toReplica = (over: string): string => `${recipe.name} to its replica, ${over}`
    // The small guest's disk has no room for the random bytes that would fill this link for 2 s.
    const fast = { recipe, link: LAN, isDurable: true, ...(short && { extraBytes: 16 * MIB }) }
    const [plain, prepared] = plainAndPreparedCases([toReplica(FAST), `${recipe.name} ${PREPARED}`], fast, [...nodes, ...qemus])
    const toImage = Object.entries(short ? { [SLOW]: SLOW_LINK } : LINKS).map(([over, link]) =>
      serverCase(`${recipe.name} to a host with its image, ${over}`, { recipe, link }, nodes),
    )
    const slow = serverCase(toReplica(SLOW), { recipe, link: SLOW_LINK, isDurable: true }, [...nodes, ...qemus])
    return [slow, ...(short ? [] : [plain]), prepared, ...toImage]
  })
  const fuller = { recipe: first, link: SLOW_LINK, isDurable: true, extraBytes: (short ? 32 : 4096) * MIB }
  return [...cases, fullerDiskCase(`4 GiB more on a replicated disk, ${SLOW}`, fuller, ours)]
}

function largeMemoryCases(context: SuiteContext): readonly Case[] {
  const movers = [dwcpMover('dwcp', TCP_ONLY), ...released(TCP_ONLY)]
  const usedBytes = (context.short ? 16 : 4096) * MIB
  return Object.entries(LINKS).map(([over, link]) =>
    once(largeMemoryCase(`4 GiB of memory there and back, ${over}`, { usedBytes, link }, movers)),
  )
}

async function programFilesCases(context: SuiteContext): Promise<readonly Case[]> {
  const plain = '1.5 GiB by TCP over loopback'
  const secure = '1.5 GiB by TLS over loopback'
  if (!context.wanted(plain) && !context.wanted(secure)) return []
  try {
    const files = await debianFiles('programs', (context.short ? 16 : 1536) * MIB)
    const withTls = [qemuMover('TLS'), qemuMover('TLS, multifd, 2 channels'), qemuMover('TLS, multifd, 4 channels')]
    return [
      programFilesCase(plain, files, [dwcpMover('dwcp', TCP_ONLY), ...released(TCP_ONLY), qemuMover('plain TCP')]),
      programFilesCase(secure, files, [dwcpMover('dwcp', { ...TCP_ONLY, hasTls: true }), ...withTls]),
    ]
  } catch (error) {
    if (!(error instanceof CorpusAbsent)) throw error
    context.note(`without Debian's files: ${error.message}`)
    return []
  }
}

export const guestObstacle = async (): Promise<string | undefined> =>
  (await isInstalled(QEMU)) ? buildGuest().then(() => undefined, String) : `${QEMU} is not installed`

/** In CI nothing may be skipped: what is missing there makes the case fail. */
export function canGoOn(context: SuiteContext, what: string, obstacle: string | undefined): boolean {
  if (obstacle === undefined || process.env['CI'] === 'true') return true
  context.note(`without ${what}: ${obstacle}`)
  return false
}
