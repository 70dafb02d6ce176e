import type { FleetMember } from '@dwcp/core'
import type { VNode } from 'preact'
import { conditionOf, reserved } from './node-details.js'
import type { View } from './view.js'

interface PictureProps {
  readonly view: View
  readonly selected: string | undefined
  readonly onSelect: (node: string) => void
}

interface Place {
  readonly x: number
  readonly y: number
  readonly degrees: number
}

/** Up to this many nodes lie on an ellipse with level names. More lie on a circle, with their names as its rays. */
const MAX_ROOMY_NODES = 12
const ARROWS: Readonly<Record<string, number>> = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }
const collator = new Intl.Collator('en', { numeric: true })

export function FleetPicture({ view: { fleet, rows }, selected, onSelect }: PictureProps): VNode {
  const nodes = fleet.nodes.toSorted(
    (a, b) => collator.compare(a.labels['region'] ?? '', b.labels['region'] ?? '') || collator.compare(a.id, b.id),
  )
  const isDense = nodes.length > MAX_ROOMY_NODES
  const ring = Math.max(170, nodes.length * 2.6)
  const radius = isDense ? Math.min(18, (2.3 * ring) / nodes.length) : 26
  const height = isDense ? 2 * (ring + 125) : 416
  const width = Math.max(780, height)
  const placeAt = (index: number): Place => {
    const degrees = (360 * index) / nodes.length - (nodes.length === 2 ? 180 : 90)
    const [x, y] = isDense ? [ring, ring] : nodes.length === 1 ? [0, 0] : [245, 128]
    return { x: x * Math.cos((degrees * Math.PI) / 180), y: y * Math.sin((degrees * Math.PI) / 180), degrees }
  }
  const places = new Map(nodes.map(({ id }, index) => [id, placeAt(index)]))
  const curve = (from: string, to: string): string => {
    const a = places.get(from)
    const b = places.get(to)
    const bend = isDense ? 0.2 : 0.33
    return a && b ? `M${a.x} ${a.y}Q${(a.x + b.x) * bend} ${(a.y + b.y) * bend} ${b.x} ${b.y}` : ''
  }
  const { relayed = [], unreachable = [] } = fleet
  // A pair has one line, and the last of these lists that has the pair gives its kind.
  const lines = [
    ...fleet.links.map((link) => ({ ...link, kind: link.mode })),
    ...relayed.map((link) => ({ ...link, kind: 'relayed' })),
    ...unreachable.map((pair) => ({ ...pair, kind: 'unreachable' })),
  ]
  const pairs = new Map(lines.map((line) => [JSON.stringify([line.from, line.to].sort()), line]))
  const rareKinds = ['relayed', 'unreachable'].filter((kind) => lines.some((line) => line.kind === kind))
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = ARROWS[event.key]
    const index = step === undefined ? { Home: 0, End: -1 }[event.key] : nodes.findIndex(({ id }) => id === selected) + step
    if (index === undefined) return
    event.preventDefault()
    Array.from(document.querySelectorAll<SVGElement>('.node'))
      .at(index % nodes.length)
      ?.focus()
  }
  return (
    <>
      <div class="heading">
        <h2>Nodes</h2>
        <ul class="legend" aria-label="Kinds of lines">
          {['datacenter', 'hybrid', 'internet', ...rareKinds, 'migration'].map((kind) => (
            <li key={kind}>
              <svg width="22" height="8" aria-hidden="true">
                <path class={`line ${kind}`} d="M2 4H20" />
              </svg>{' '}
              {kind}
            </li>
          ))}
        </ul>
      </div>
      <div class={`picture ${isDense ? 'dense' : ''}`}>
        <svg viewBox={`${-width / 2} ${-height / 2} ${width} ${height}`} role="listbox" aria-label="Nodes">
          {Array.from(pairs, ([key, { from, to, kind }]) => (
            <path
              key={key}
              class={`line ${kind} ${from === selected || to === selected || kind === 'unreachable' ? '' : 'faint'}`}
              d={curve(from, to)}
            />
          ))}
          {fleet.workloads.map(
            ({ id, node, migration }) => migration && <path key={`${node}/${id}`} class="line migration" d={curve(node, migration.to)} />,
          )}
          {nodes.map((node, index) => {
            const place = placeAt(index)
            const count = rows.filter((row) => row.node === node.id).length
            const used = (100 * reserved(node, 'memoryBytes')) / (node.capacity?.memoryBytes || 1)
            return (
              <g
                key={node.id}
                class={`node ${conditionOf(node)}`}
                transform={`translate(${place.x} ${place.y})`}
                role="option"
                aria-selected={node.id === selected}
                tabindex={node.id === (selected ?? fleet.self) ? 0 : -1}
                onFocus={() => onSelect(node.id)}
                onKeyDown={onKeyDown}
              >
                <title>{`${node.id}, ${conditionOf(node)}, ${count} ${count === 1 ? 'workload' : 'workloads'}`}</title>
                <circle class="halo" r={radius * 1.2 + 3} />
                <circle class="disc" r={radius} />
                <circle class="used" r={radius} pathLength={100} stroke-dasharray={`${used} 100`} transform="rotate(-90)" />
                <text class="count" font-size={Math.max(8, radius * 0.7)}>
                  {{ alive: radius > 10 ? count : count || '', suspect: '?', gone: '×' }[node.state]}
                </text>
                <Name node={node} place={place} gap={radius * 1.2 + 7} isRay={isDense} />
              </g>
            )
          })}
        </svg>
      </div>
    </>
  )
}

function Name({
  node,
  place,
  gap,
  isRay,
}: {
  readonly node: FleetMember
  readonly place: Place
  readonly gap: number
  readonly isRay: boolean
}): VNode {
  // Long names of one fleet tend to differ at their end.
  const name = node.id.length > 14 ? `${node.id.slice(0, 6)}…${node.id.slice(-7)}` : node.id
  if (isRay) {
    const isLeft = place.degrees > 90
    return (
      <text class={`name ${isLeft ? 'left' : 'right'}`} x={isLeft ? -gap : gap} transform={`rotate(${place.degrees - (isLeft ? 180 : 0)})`}>
        {name}
      </text>
    )
  }
  const note = conditionOf(node) === 'alive' ? node.labels['region']?.slice(0, 18) : conditionOf(node)
  const side = Math.abs(place.x) < 195 ? 0 : Math.sign(place.x)
  const y = side === 0 ? (place.y < -1 ? -gap - (note ? 20 : 6) : gap + 7) : note ? -7 : 0
  return (
    <g class={['left', '', 'right'][side + 1]} transform={`translate(${side * gap} ${y})`}>
      <text class="name">{name}</text>
      <text class="note" y={15}>
        {note}
      </text>
    </g>
  )
}
