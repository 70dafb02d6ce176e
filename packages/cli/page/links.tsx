import type { FleetLinkStatus } from '@dwcp/core'
import type { VNode } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import { right } from '../src/terminal/table.js'
import { formatByteRate, formatDuration } from '../src/terminal/units.js'
import { usePaged } from './paging.js'
import { RateChart, type RateSample } from './rate-chart.js'
import { Table } from './table.js'

interface LinksProps {
  readonly links: readonly FleetLinkStatus[]
  readonly node: string
  readonly histories: LinkHistories
}

/** The samples of each link, by its name. */
export type LinkHistories = ReadonlyMap<string, readonly RateSample[]>

const HISTORY_SECONDS = 300
/** How many samples all links may have together. With thousands of links, the histories are shorter. */
const SAMPLES_MAX = 300_000

const nameOf = ({ from, to }: FleetLinkStatus): string => `${from} → ${to}`
const rateText = (bytesPerSecond: number | undefined): string => (bytesPerSecond ? formatByteRate(bytesPerSecond) : '—')

export function Links({ links, node, histories }: LinksProps): VNode {
  const [chosen, choose] = useState('')
  const own = [...links.filter(({ from }) => from === node), ...links.filter(({ to }) => to === node)]
  const shown = own.find((link) => nameOf(link) === chosen) ?? own.find((link) => link.forecastBytesPerSecond) ?? own[0]
  const page = usePaged('links', own, nameOf)
  return (
    <section aria-label="Links">
      <div class="heading">
        <h2>Links of {node}</h2>
        <ul class="legend">
          <li>
            <i class="measured" /> measured
          </li>
          <li>
            <i class="forecast" /> forecast, 80 % range
          </li>
        </ul>
      </div>
      {shown === undefined ? (
        <p class="empty">No link of this node has been measured yet. A migration measures the link that it takes.</p>
      ) : (
        <>
          <RateChart name={nameOf(shown)} samples={histories.get(nameOf(shown)) ?? []} />
          <div class="scroll fill">
            <Table columns={['Link', right('Round trip'), right('Measured'), right('Next 10 s')]}>
              {page.shown.map((link) => (
                <tr key={nameOf(link)}>
                  <td>
                    <label title={link.mode}>
                      <input type="radio" name="link" checked={link === shown} onChange={() => choose(nameOf(link))} /> {nameOf(link)}
                    </label>
                  </td>
                  <td class="number">{link.rttMs === undefined ? '—' : formatDuration(link.rttMs)}</td>
                  <td class="number">{rateText(link.bytesPerSecond)}</td>
                  <td class="number">{rateText(link.forecastBytesPerSecond?.p50)}</td>
                </tr>
              ))}
            </Table>
          </div>
          {page.pager}
        </>
      )}
    </section>
  )
}

/** Keeps one sample a second of each link. The time without a connection stays a gap. */
export function useLinkHistories(links: readonly FleetLinkStatus[], isLive: boolean): LinkHistories {
  const histories = useRef(new Map<string, readonly RateSample[]>())
  histories.current = useMemo(() => {
    const second = Math.floor(Date.now() / 1000)
    const keptSeconds = Math.min(HISTORY_SECONDS, SAMPLES_MAX / links.length)
    const isKept = (sample: RateSample): boolean => sample.second < second && sample.second > second - keptSeconds
    const extended = (link: FleetLinkStatus): readonly RateSample[] => [
      ...(histories.current.get(nameOf(link))?.filter(isKept) ?? []),
      isLive ? { second, measured: link.bytesPerSecond, ...link.forecastBytesPerSecond } : { second },
    ]
    return new Map(links.map((link) => [nameOf(link), extended(link)]))
  }, [links, isLive])
  return histories.current
}
