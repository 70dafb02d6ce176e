import type { ComponentChildren, VNode } from 'preact'
import { toneOf } from '../src/dashboard/spec-tones.js'
import { isMovable } from '../src/dashboard/workload-rows.js'
import { formatBytes } from '../src/terminal/units.js'
import { api } from './connection.js'
import { Decisions } from './decisions.js'
import { History } from './history.js'
import { withShortDigests } from './history-text.js'
import { progressText } from './job-text.js'
import { Jobs } from './jobs.js'
import { Console, Logs } from './logs.js'
import { moveOrder } from './move-order.js'
import { formatCores } from './node-details.js'
import { OrderButtons } from './order-dialog.js'
import { lostOrders, specOrders, stopOrStart, undeclaredOrders } from './orders.js'
import { Fact, Panel, State } from './panel.js'
import { Placement } from './placement.js'
import { type Polled, usePolled } from './polling.js'
import { hrefOf } from './route.js'
import { Snapshots } from './snapshots.js'
import { isSingle, stateOf } from './specs.js'
import type { Answer, ListedSpec, View } from './view.js'
import { WorkloadCharts } from './workload-charts.js'
import { Workloads } from './workloads.js'

interface PageProps {
  readonly view: View
  readonly name: string
}

/** The page of the workload that has this name, or else of the spec that has it. */
export function WorkloadPage(props: PageProps): VNode {
  const { view, name } = props
  const listed = view.rows.some((one) => one.name === name) ? undefined : specOf(view, name)
  return listed && !isSingle(listed) ? <SpecPage {...props} /> : <OneWorkload {...props} />
}

/** If its spec declares other workloads too, the orders for all of them are on the page of the spec. */
function OneWorkload({ view, name }: PageProps): VNode {
  const { hasGroup, isLive, mayMove, onOrder } = view
  const mayDeploy = view.mayDeploy(name)
  const row = view.rows.find((one) => one.name === name)
  const listed = specOf(view, row?.spec)
  const own = listed && isSingle(listed) ? listed : undefined
  const explained = usePolled((options) => api.call('explain', { name }, options), isLive && hasGroup)
  const history = useHistory(view, listed?.name)
  const { hosted } = row ?? {}
  const isUndeclared = mayMove && row !== undefined && row.spec === undefined && (!hasGroup || explained.value?.state === 'not declared')
  // Shards stop together, so only one of a spec with count is stopped alone.
  const memberOrders = row && listed?.spec['count'] !== undefined ? stopOrStart(name, [row], listed) : []
  const orders = own ? specOrders(own, view.rows, history.value?.revisions) : isUndeclared ? undeclaredOrders(row) : memberOrders
  // The fleet says only that it is lost. The control plane knows its backup and the ways out.
  const why = row?.status === 'lost' && explained.value?.status === 'lost' ? explained.value.why : row?.why
  const isMachine = row?.kind === 'qemu' || (listed?.spec['machine'] ?? listed?.spec['image']) !== undefined
  const moves = mayMove && row && isMovable(row) && hosted?.migration === undefined ? [moveOrder(row)] : []
  return (
    <>
      <Title name={name} state={row?.state} parent={listed && !own ? listed.name : undefined}>
        {mayDeploy && <OrderButtons view={view} orders={[...moves, ...orders, ...(row ? lostOrders(row) : [])]} />}
      </Title>
      {row === undefined ? (
        <Unknown view={view} what={`No workload is named ${name}.`} />
      ) : (
        <Why state={row.state} texts={[why, explained.value?.health, listed?.losses, own && leftText(own)]} />
      )}
      {row && (
        <dl class="facts">
          <Fact name="Node">
            {row.node === undefined ? '—' : <a href={hrefOf('nodes', row.node)}>{row.node}</a>}{' '}
            {hosted?.from && !hosted.migration && <span class="muted">came from {hosted.from}</span>}
            {hosted?.migration && <span class="badge migration">{`→ ${hosted.migration.to}, ${progressText(hosted.migration)}`}</span>}
          </Fact>
          <Fact name="Kind">{(hosted ?? row.kind) ? `${row.copies ? 'durable ' : ''}${row.kind ?? 'program'}` : '—'}</Fact>
          <Fact name="Reserved">
            {hosted ? `${formatCores(hosted.demand.cpuMilli)} cores, ${formatBytes(hosted.demand.memoryBytes)}` : '—'}
          </Fact>
          {row.program && <Fact name="Program">{<code>{withShortDigests(row.program)}</code>}</Fact>}
          <Fact name="Spec">{listed && !own ? <a href={hrefOf('specs', listed.name)}>{listed.name}</a> : (row.spec ?? 'none')}</Fact>
          {hosted?.durable?.lastTrap && <Fact name="Last trap">{hosted.durable.lastTrap}</Fact>}
        </dl>
      )}
      {row && <WorkloadCharts name={name} isWanted={isLive && hosted !== undefined} />}
      <div class="columns">
        <div class="stack">
          {row &&
            mayDeploy &&
            (isMachine ? (
              <Console name={name} isLive={isLive} isOff={hosted === undefined && row.isAtRest === true} />
            ) : (
              <Logs name={name} isLive={isLive} />
            ))}
          {row && mayDeploy === false && (
            <Panel title="Logs" empty="Logs may hold the data of users, so they need the role deployer." children={null} />
          )}
          {row && isMachine && <Snapshots view={view} row={row} />}
          {row && <Placement view={view} row={row} reasons={explained.value?.nodes} />}
          {own && <SpecText listed={own} />}
        </div>
        <div class="stack">
          <Jobs view={view} workload={name} />
          {listed && <History polled={history} onOrder={own && mayDeploy && isLive ? onOrder : undefined} />}
          {hasGroup && (row ?? explained.value) && <Decisions view={view} polled={explained} />}
        </div>
      </div>
    </>
  )
}

/** The page of a spec that declares several workloads. */
export function SpecPage({ view, name }: PageProps): VNode {
  const listed = specOf(view, name)
  const explained = usePolled((options) => api.call('explain', { name }, options), view.isLive && listed !== undefined)
  const history = useHistory(view, listed?.name)
  return (
    <>
      <Title name={name} state={listed && stateOf(listed)}>
        {listed && view.mayDeploy(name) && <OrderButtons view={view} orders={specOrders(listed, view.rows, history.value?.revisions)} />}
      </Title>
      {listed === undefined ? (
        <Unknown view={view} what={`No spec is named ${name}.`} />
      ) : (
        <>
          <Why state={stateOf(listed)} texts={[listed.why, explained.value?.health, listed.losses, leftText(listed)]} />
          <div class="columns">
            <div class="stack">
              <Workloads view={view} rows={view.rows.filter((row) => row.spec === name || listed.left?.includes(row.name))} />
              <SpecText listed={listed} />
            </div>
            <div class="stack">
              <History polled={history} onOrder={view.mayDeploy(name) && view.isLive ? view.onOrder : undefined} />
              <Decisions view={view} polled={explained} />
            </div>
          </div>
        </>
      )}
    </>
  )
}

const specOf = ({ declared }: View, name: string | undefined): ListedSpec | undefined =>
  declared.value?.specs.find((one) => one.kind === 'workload' && one.name === name)

const leftText = ({ left }: ListedSpec): string | undefined =>
  left && `It no longer declares these, which run on until they are ended: ${left.join(', ')}`

function useHistory({ isLive }: View, name: string | undefined): Polled<Answer<'spec.history'>> {
  return usePolled((options) => api.call('spec.history', { name: name ?? '' }, options), isLive && name !== undefined)
}

function Title(props: {
  readonly name: string
  readonly state: string | undefined
  readonly parent?: string | undefined
  readonly children: ComponentChildren
}): VNode {
  const { name, state, parent, children } = props
  return (
    <div class="title">
      <p class="muted">
        <a href={hrefOf('workloads')}>Workloads</a> / {parent && [<a href={hrefOf('specs', parent)}>{parent}</a>, ' /']}
      </p>
      <div class="row">
        <h2>{name}</h2>
        {state && <State state={state} />}
        <div class="row end" role="group" aria-label="Commands">
          {children}
        </div>
      </div>
    </div>
  )
}

/** Says why a workload is in its state. That stands out unless all is well. */
function Why({ state, texts }: { readonly state: string; readonly texts: readonly (string | undefined)[] }): VNode | null {
  const shown = [...new Set(texts)].filter((text) => text !== undefined)
  if (shown.length === 0) return null
  return (
    <div class={toneOf(state) === 'alive' ? 'why muted' : `why notice ${toneOf(state)}`}>
      {shown.map((text) => (
        <p key={text}>{withShortDigests(text)}</p>
      ))}
    </div>
  )
}

function Unknown({ view: { hasGroup, declared }, what }: { readonly view: View; readonly what: string }): VNode {
  return <p class="empty">{!hasGroup || declared.value ? what : declared.failure}</p>
}

function SpecText({ listed }: { readonly listed: ListedSpec }): VNode {
  const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))
  return (
    <Panel title="Spec">
      <pre>{Object.entries(listed.spec).map(([key, value]) => [<span class="muted">{key}: </span>, `${textOf(value)}\n`])}</pre>
    </Panel>
  )
}
