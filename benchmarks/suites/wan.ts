import { fileURLToPath } from 'node:url'
import type { Case, Metric, OpenCase, Suite, SuiteContext } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import type { WanSettings } from '../wanlab/settings.js'
import { amstContender, iperfContender, timedContender, type WanTransfer } from './wan/contenders.js'
import { inLab } from './wan/in-lab.js'
import { peerContenders } from './wan/peers.js'

const METRICS: readonly Metric[] = [
  { name: 'goodput', unit: 'MB/s', better: 'higher', exact: false },
  { name: 'of the limit', unit: '%', better: 'higher', exact: false },
  { name: 'sent again', unit: '%', better: 'lower', exact: false },
  { name: 'beyond the loss', unit: '%', better: 'lower', exact: false },
]

type Link = WanSettings & { readonly rttMs: number; readonly rateBitsPerSecond: number }

const RATES = { '500 Mbit/s': 500e6, '1 Gbit/s': 1e9 } as const
const LOSSES: Readonly<Record<string, WanSettings>> = {
  'no loss': {},
  '0.1 % lost': { lossRatio: 0.001 },
  '1 % lost': { lossRatio: 0.01 },
  '1 % lost in bursts of 5': { burstLoss: { lossRatio: 0.01, meanPackets: 5 } },
}
const FAR = { rttMs: 100, queueMs: 50 } as const
const LINKS: Readonly<Record<string, Link>> = {
  ...Object.fromEntries(
    Object.entries(RATES).flatMap(([rate, rateBitsPerSecond]) =>
      Object.entries(LOSSES).map(([loss, settings]) => [`${rate}, 100 ms, ${loss}`, { ...FAR, rateBitsPerSecond, ...settings }]),
    ),
  ),
  '500 Mbit/s, 100 ms, 50 Mbit/s a flow': { ...FAR, rateBitsPerSecond: 500e6, flowRateBitsPerSecond: 50e6 },
}
/** The share of a packet that is payload. */
const PAYLOAD_RATIO = 1448 / 1500
/** This program is beside the lab's sources, while this file runs from dist/suites. */
const HOST_CONGESTION_ONLY = fileURLToPath(new URL('../../wanlab/host-congestion-only', import.meta.url))

export const suite: Suite = {
  name: 'wan',
  purpose:
    'One object over the WAN lab, a new session for each run, encrypted, beside iperf3 with BBR, v1, sockets of Node, rsync and rclone: goodput after the first seconds as a share of the physical limit (rate × 1448/1500 × (1 − loss)), ours over 60 s and others over 20, and what TCP sent again of all it sent, with and without what the link lost by chance.',
  tools: ['iperf3', 'rsync', 'rclone'],
  cases: async (context) => {
    const obstacle = await labObstacle()
    // In CI these cases must not be skipped: if the lab cannot start, opening a case fails.
    if (obstacle === undefined || process.env['CI'] === 'true') {
      // In the short form each link is used for a second, and at one rate only, because another one would show nothing more.
      const links = Object.entries(LINKS).filter(([, { rateBitsPerSecond }]) => !context.short || rateBitsPerSecond === RATES['500 Mbit/s'])
      return [
        ...links.map(([name, link], index) => wanCase(name, link, context.short && index > 0)),
        ...cubicLinks(context.short).map(cubicCase),
      ]
    }
    context.note(`without the WAN lab: ${obstacle.message}`)
    return []
  },
}

/** The links for a host without BBR. Random loss slows such a host down as it does iperf3, and one rate is enough to show that. */
const cubicLinks = (isShort: boolean): readonly (readonly [string, Link])[] =>
  Object.entries(LINKS).filter(
    ([, link]) => link.rateBitsPerSecond === RATES['500 Mbit/s'] && !link.flowRateBitsPerSecond && !(isShort && link.lossRatio),
  )

/** Measures a host that has no BBR. */
function cubicCase([name, link]: readonly [string, Link]): Case {
  return goodputCase(`only cubic: ${name}`, link, async (transfer, context) =>
    inLab(link, context, async (lab, hold) => {
      const ours = await timedContender(lab, transfer, hold, { sendWith: [HOST_CONGESTION_ONLY] })
      return { bytes: bytesOf(transfer), contenders: [ours, iperfContender(lab, 16, transfer, 'cubic')] }
    }),
  )
}

/** Measures one link. With `isBrief`, only iperf3 runs beside ours. */
function wanCase(name: string, link: Link, isBrief: boolean): Case {
  return goodputCase(name, link, (transfer, context) =>
    inLab(link, context, async (lab, hold) => {
      const ours = await amstContender(lab, transfer, hold)
      const iperfs = (context.short ? [1] : [1, 4, 16]).map((streams) => iperfContender(lab, streams, transfer))
      const others = isBrief ? [] : await peerContenders(lab, transfer, hold, context)
      return { bytes: bytesOf(transfer), contenders: [ours, ...iperfs, ...others] }
    }),
  )
}

const bytesOf = ({ limitBytesPerSecond, seconds }: WanTransfer): number => Math.ceil(limitBytesPerSecond * seconds)

function goodputCase(name: string, link: Link, open: (transfer: WanTransfer, context: SuiteContext) => Promise<OpenCase>): Case {
  return {
    name,
    metrics: METRICS,
    // One run of ours takes more than a minute, in which BBR measures its shortest round trip six times.
    runs: 1,
    warmups: 0,
    async open(context) {
      const limitBytesPerSecond = (link.rateBitsPerSecond / 8) * PAYLOAD_RATIO * (1 - (link.lossRatio ?? link.burstLoss?.lossRatio ?? 0))
      const transfer = context.short
        ? { limitBytesPerSecond, seconds: 1, settleSeconds: 0 }
        : { limitBytesPerSecond, seconds: 65, settleSeconds: 5 }
      return open(transfer, context)
    },
  }
}
