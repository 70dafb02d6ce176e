import type { PeerOffer } from '@dwcp/control'
import type { PeerStatus } from '@dwcp/federation'
import { formatBytes, formatDuration } from '../../terminal/units.js'

export const PEER_COLUMNS: readonly string[] = ['Room', 'Price', 'Admits', 'Exports', 'Age']

/** The cells under {@link PEER_COLUMNS}, for the terminal and the dashboard. */
export function peerCells({ ageMs, offer }: Pick<PeerStatus, 'ageMs' | 'offer'>): readonly string[] {
  if (offer === undefined) return PEER_COLUMNS.map(() => '')
  const { admits, exported, prices: { usdPerCoreHour, usdPerGibHour } = {}, room } = offer
  const free = (resource: 'cpuMilli' | 'memoryBytes'): number => room.reduce((sum, node) => sum + node[resource], 0)
  return [
    `${counted('core')(Math.round(free('cpuMilli') / 100) / 10)}, ${formatBytes(free('memoryBytes'))}`,
    joined([usdPerCoreHour, (usd) => `$${usd}/core/h`], [usdPerGibHour, (usd) => `$${usd}/GiB/h`]),
    admits.map(admittedText).join('; ') || 'nothing',
    String(exported),
    ageMs === 0 ? 'live' : ageMs === undefined ? '' : formatDuration(ageMs),
  ]
}

function admittedText({ quota: { cpu, memory, workloads }, tenant }: PeerOffer['admits'][number]): string {
  const limits = joined([workloads, counted('workload')], [cpu, counted('core')], [memory, String])
  return `${tenant === undefined ? '' : `${tenant}: `}${limits || 'any amount'}`
}

const counted =
  (noun: string) =>
  (count: number | string): string =>
    `${count} ${noun}${count === 1 ? '' : 's'}`

const joined = (...parts: readonly (readonly [number | string | undefined, (value: number | string) => string])[]): string =>
  parts.flatMap(([value, text]) => (value === undefined ? [] : text(value))).join(', ')
