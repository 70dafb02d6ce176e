import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { talliesOf } from '../src/connection/fleet-counts.js'
import { Backups, BackupTotal, StoreTotal } from './backups.js'
import { api } from './connection.js'
import { FleetFlags, Peers } from './control-plane.js'
import { Decisions } from './decisions.js'
import { drainOrders } from './drain-orders.js'
import { FleetPicture } from './fleet-picture.js'
import { useFocus } from './focus.js'
import { Incidents, Jobs } from './jobs.js'
import { Links } from './links.js'
import { NodeDetails, Reservations } from './node-details.js'
import { AllNodes, NodeList } from './node-list.js'
import { OrderButtons } from './order-dialog.js'
import { usePolled } from './polling.js'
import { Problems } from './problems.js'
import { Specs } from './specs.js'
import { Totals } from './totals.js'
import type { View } from './view.js'
import { Workloads } from './workloads.js'

/** More nodes than this cannot be told apart in a picture, and are listed. */
const MAX_DRAWN_NODES = 100

/** The first screen: what is wrong, what is declared, and what has happened. */
export function OverviewPage({ view }: { readonly view: View }): VNode {
  const { fleet, hasGroup, isLive, rows, declared, overview } = view
  const records = usePolled((options) => api.call('audit.list', { limit: 50 }, options), isLive && hasGroup)
  const isKnown = overview.value !== undefined || (overview.failure !== undefined && (declared.value ?? declared.failure) !== undefined)
  const undeclared = isKnown ? rows.filter(({ spec }) => spec === undefined) : []
  return (
    <>
      <Problems problems={fleet.problems ?? []} />
      <Totals view={view} />
      <div class="columns">
        <div class="stack">
          {hasGroup ? <Specs view={view} /> : <Workloads view={view} rows={rows} />}
          {undeclared.length > 0 && <Workloads view={view} rows={undeclared} title={overview.value ? 'Not declared' : 'Workloads'} />}
          {!view.isTenant && <NodeList view={view} />}
        </div>
        <div class="stack">
          <Incidents view={view} />
          <Jobs view={view} />
          {hasGroup && <Decisions view={view} polled={records} />}
        </div>
      </div>
    </>
  )
}

/** The nodes, their links and the migrations between them. `first` is the node that is selected at first. */
export function NodesPage({ view, first }: { readonly view: View; readonly first: string }): VNode {
  const { fleet } = view
  const [chosen, choose] = useState(first || fleet.self)
  useFocus('name', chosen === fleet.self ? '' : chosen)
  const node = fleet.nodes.find(({ id }) => id === chosen)
  const details = node ? (
    <NodeDetails node={node} view={view}>
      <OrderButtons view={view} orders={drainOrders(view, node)} />
    </NodeDetails>
  ) : (
    <p class="empty">No node is named {chosen}.</p>
  )
  const links = node && <Links links={fleet.links} node={node.id} histories={view.linkHistories} />
  return (
    <>
      <dl class="totals">
        <Reservations nodes={talliesOf(fleet).filter(({ state }) => state !== 'gone')} />
      </dl>
      {fleet.isPage || fleet.nodes.length > MAX_DRAWN_NODES ? (
        <div class="columns even">
          <AllNodes view={view} selected={node?.id} onSelect={choose} />
          <div class="beside">
            <section aria-label="Selected node">{details}</section>
            {links}
          </div>
        </div>
      ) : (
        <div class="columns even">
          <section aria-label="Nodes">
            <FleetPicture view={view} selected={node?.id} onSelect={choose} />
            {details}
          </section>
          {links}
        </div>
      )}
      {node && <Jobs key={node.id} view={view} node={node.id} />}
    </>
  )
}

/** What belongs to the cluster as a whole: its backups, its store, its peers and its flags. */
export function ClusterPage({ view }: { readonly view: View }): VNode {
  const { declared, hasGroup, isLive, overview } = view
  return (
    <>
      {overview.value && (
        <dl class="totals">
          <BackupTotal overview={overview.value} />
          <StoreTotal overview={overview.value} />
        </dl>
      )}
      {hasGroup && <Backups view={view} />}
      {declared.value?.specs.some(({ kind }) => kind === 'peer') && <Peers isLive={isLive} />}
      <FleetFlags isLive={isLive} hasGroup={hasGroup} />
    </>
  )
}
