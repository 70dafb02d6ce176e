import 'uplot/dist/uPlot.min.css'
import './page.css'
import './parts.css'
import './picture.css'
import { type ComponentChildren, render, type VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { DashboardState } from '../src/dashboard/dashboard-state.js'
import { formatCount } from '../src/terminal/units.js'
import { useDashboard } from './connection.js'
import { ClusterPage, NodesPage, OverviewPage } from './fleet-pages.js'
import { Focusing, useFocus, useFocusedFleet } from './focus.js'
import { JobsPage } from './jobs.js'
import { type Order, OrderDialog } from './order-dialog.js'
import { hrefOf, type Route, useRoute } from './route.js'
import { IsDark, useTheme } from './theme.js'
import { useView, type View } from './view.js'
import { SpecPage, WorkloadPage } from './workload-page.js'
import { Workloads } from './workloads.js'

/** Each tab has its title, its own view, and the other views that belong to it. */
const TABS = [
  ['Overview', ''],
  ['Workloads', 'workloads', 'specs', 'on'],
  ['Jobs', 'jobs'],
  ['Nodes', 'nodes'],
  ['Cluster', 'cluster'],
] as const

function Page(): VNode {
  const { state, connection } = useDashboard()
  const route = useRoute()
  const [isDark, toggleTheme] = useTheme()
  const trouble = {
    open: state?.isNodeLost ? lossText(state) : '',
    lost: 'The command dwcp dashboard does not answer. Reconnecting… If you have started it again, open its new link.',
    refused: 'You are not logged in. Each link works once: open the one that dwcp dashboard has printed last.',
  }[connection]
  const header = (view?: View): VNode => (
    <>
      <Header route={route} view={view}>
        <span class={`badge state ${trouble || !state ? 'suspect' : 'alive'}`}>{trouble || !state ? 'Not connected' : 'Live'}</span>
        <button type="button" onClick={toggleTheme}>
          {isDark ? 'Light' : 'Dark'} theme
        </button>
      </Header>
      {trouble && (
        <p role="alert" class="trouble">
          {trouble}
        </p>
      )}
    </>
  )
  return <IsDark value={isDark}>{state ? <Fleet state={state} isLive={trouble === ''} route={route} header={header} /> : header()}</IsDark>
}

function lossText({ fleet, isTenant, refusal }: DashboardState): string {
  const node = isTenant ? 'The node' : `Node ${fleet.self}`
  if (refusal === undefined) return `${node} does not answer. This is what it reported last. Reconnecting…`
  return `${node} refuses the token of this dashboard: ${refusal}. Start dwcp dashboard again with a valid one in DWCP_TOKEN.`
}

function Header({
  route,
  view,
  children,
}: {
  readonly route: Route
  readonly view: View | undefined
  readonly children: ComponentChildren
}): VNode {
  const [current] = TABS.find(([, ...views]) => views.some((one) => one === route.view)) ?? TABS[0]
  const problems = view?.fleet.problems?.length ?? 0
  useEffect(() => void (document.title = `${problems > 0 ? `(${problems}) ` : ''}${route.name || current} · DWCP`), [route, problems])
  return (
    <header>
      <img src="icon.svg" alt="" width="26" height="26" />
      <h1>DWCP</h1>
      <nav aria-label="Views">
        {TABS.slice(0, view?.isTenant ? 3 : undefined).map(([title, name]) => (
          <a key={title} href={hrefOf(name)} aria-current={title === current && 'page'}>
            {title}{' '}
            {name === '' && problems > 0 && (
              <span class="badge gone" title="Problems">
                {formatCount(problems)}
              </span>
            )}
          </a>
        ))}
      </nav>
      <p class="muted end">
        {view && !view.isTenant && (
          <span class="wide">
            Fleet <b>{view.fleet.name}</b> as node <b>{view.fleet.self}</b> sees it
          </span>
        )}{' '}
        {view?.caller?.role && (
          <span class="badge" title={`Your role, as ${view.caller.user ?? 'a login'}`}>
            {rolesOf(view.caller).join(', ')}
          </span>
        )}
      </p>
      {children}
    </header>
  )
}

function rolesOf({ role, tenant, tenantRoles }: View['caller'] = {}): readonly string[] {
  const inTenants = Object.entries(tenantRoles ?? (tenant === undefined ? {} : { [tenant]: role })).map(
    ([name, one]) => `${one} of ${name}`,
  )
  return role === undefined || tenant !== undefined ? inTenants : [role, ...inTenants]
}

interface FleetProps {
  readonly state: DashboardState
  readonly isLive: boolean
  readonly route: Route
  readonly header: (view: View) => VNode
}

function Fleet({ state, isLive, route, header }: FleetProps): VNode {
  const [order, setOrder] = useState<Order | undefined>(undefined)
  const [fleet, setFocus] = useFocusedFleet(state.fleet, isLive)
  const view = useView({ ...state, fleet }, isLive, setOrder)
  const main = useRef<HTMLElement>(null)
  const first = useRef(route)
  // The link that was followed is gone, so the keyboard goes on at the top of the new view.
  useEffect(() => {
    if (route === first.current) return
    setOrder(undefined)
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [route])
  return (
    <Focusing value={setFocus}>
      {header(view)}
      <main key={`${route.view}/${route.name}`} ref={main} tabindex={-1} class={isLive ? 'stack' : 'stack stale'}>
        <Content route={route} view={view} />
        {fleet.isPage && <p class="muted">The fleet is large, so the lists have only a part of it. Their filters search all of it.</p>}
      </main>
      {order && <OrderDialog key={order.verb} view={view} order={order} onClose={() => setOrder(undefined)} />}
    </Focusing>
  )
}

function Content({ route: { view: shown, name }, view }: { readonly route: Route; readonly view: View }): VNode {
  // The page of the nodes knows which one is selected.
  useFocus('name', shown === 'nodes' ? '' : name)
  if (shown === 'workloads') return name === '' ? <Workloads view={view} rows={view.rows} /> : <WorkloadPage view={view} name={name} />
  if (shown === 'jobs') return <JobsPage view={view} />
  if (shown === 'specs') return <SpecPage view={view} name={name} />
  if (shown === 'on' || (shown === 'nodes' && view.isTenant))
    return <Workloads view={view} rows={view.rows.filter(({ node }) => node === name)} title={`Workloads on ${name}`} />
  if (shown === 'nodes') return <NodesPage view={view} first={name} />
  return shown === 'cluster' && !view.isTenant ? <ClusterPage view={view} /> : <OverviewPage view={view} />
}

addEventListener('keydown', (event) => {
  const filter = document.querySelector<HTMLElement>('[type=search]')
  if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target instanceof HTMLInputElement || filter === null) return
  event.preventDefault()
  filter.focus()
})
render(<Page />, document.body)
