import 'uplot/dist/uPlot.min.css'
import './page.css'
import './picture.css'
import { render, type VNode } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import type { DashboardState } from '../src/dashboard/dashboard-state.js'
import { useDashboard } from './connection.js'
import { Declared, FleetFlags } from './control-plane.js'
import { FleetPicture } from './fleet-picture.js'
import { Links } from './links.js'
import { Migrations } from './migrations.js'
import { NodeDetails, Totals } from './node-details.js'
import { Problems } from './problems.js'
import { Workloads } from './workloads.js'

function Page(): VNode {
  const { state, connection } = useDashboard()
  const [isDark, toggleTheme] = useTheme()
  const nodeTrouble = state?.isNodeLost ? `Node ${state.fleet.self} does not answer. This is what it reported last. Reconnecting…` : ''
  const trouble = {
    open: nodeTrouble,
    lost: 'The command dwcp dashboard does not answer. Reconnecting… If you have started it again, open its new link.',
    refused: 'You are not logged in. Each link works once: open the one that dwcp dashboard has printed last.',
  }[connection]
  return (
    <>
      <header>
        <img src="icon.svg" alt="" width="30" height="30" />
        <h1>DWCP</h1>
        {state && (
          <p class="muted">
            Fleet <b>{state.fleet.name}</b> as node <b>{state.fleet.self}</b> sees it
          </p>
        )}
        <span class={`badge end ${trouble || !state ? 'suspect' : 'alive'}`}>{trouble || !state ? 'Not connected' : 'Live'}</span>
        <button type="button" onClick={toggleTheme}>
          {isDark ? 'Light' : 'Dark'} theme
        </button>
      </header>
      {trouble && (
        <p role="alert" class="trouble">
          {trouble}
        </p>
      )}
      {state && <Fleet state={state} isLive={trouble === ''} isDark={isDark} />}
    </>
  )
}

function Fleet({ state, isLive, isDark }: { readonly state: DashboardState; readonly isLive: boolean; readonly isDark: boolean }): VNode {
  const { fleet } = state
  const [chosen, choose] = useState(fleet.self)
  const node = fleet.nodes.find(({ id }) => id === chosen) ?? fleet.nodes[0]
  return (
    <main class={isLive ? '' : 'stale'}>
      <Problems fleet={fleet} />
      <Totals fleet={fleet} />
      <section aria-label="Nodes">
        <FleetPicture fleet={fleet} selected={node?.id} onSelect={choose} />
        {node && <NodeDetails node={node} fleet={fleet} />}
      </section>
      <Links links={fleet.links} node={node?.id ?? fleet.self} isLive={isLive} isDark={isDark} />
      <Workloads fleet={fleet} isLive={isLive} />
      <Migrations state={state} />
      {fleet.group && <Declared isLive={isLive} />}
      <FleetFlags isLive={isLive} hasGroup={fleet.group !== undefined} />
    </main>
  )
}

/** Follows the system until the user chooses. */
function useTheme(): readonly [isDark: boolean, toggle: () => void] {
  const [system] = useState(() => matchMedia('(prefers-color-scheme: dark)'))
  const current = (): string => localStorage.getItem('theme') ?? (system.matches ? 'dark' : 'light')
  const [theme, setTheme] = useState(current)
  useEffect(() => system.addEventListener('change', () => setTheme(current())), [])
  useLayoutEffect(() => document.documentElement.setAttribute('data-theme', theme), [theme])
  const toggle = (): void => {
    localStorage.setItem('theme', theme === 'dark' ? 'light' : 'dark')
    setTheme(current())
  }
  return [theme === 'dark', toggle]
}

// A new login link differs only in its fragment, for which a browser does not load the page again.
addEventListener('hashchange', () => location.reload())
render(<Page />, document.body)
