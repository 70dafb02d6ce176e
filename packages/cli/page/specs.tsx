import type { VNode } from 'preact'
import { shownState } from '../src/connection/shown-state.js'
import { byUrgency, toneOf } from '../src/dashboard/spec-tones.js'
import { formatCount } from '../src/terminal/units.js'
import { usePaged } from './paging.js'
import { Bar, Panel, State } from './panel.js'
import { hrefOf } from './route.js'
import { Table } from './table.js'
import type { ListedSpec, View } from './view.js'

/** Whether a spec and its one workload have the same name, and so share a page. */
export const isSingle = ({ spec, workloads }: ListedSpec): boolean => workloads === 1 && spec['count'] === undefined

/** The status of a spec is that of the workload that does worst, which alone would say that all are stopped. */
export const stateOf = (listed: ListedSpec): string =>
  shownState(
    listed.status === 'stopped' && (listed.inStatus ?? 0) < (listed.workloads ?? 0) ? { ...listed, status: 'partly stopped' } : listed,
  )

/** Shows what a group was told to run. What needs attention comes first, and then the workloads. */
export function Specs({ view: { declared, rows } }: { readonly view: View }): VNode {
  const { specs = [], isPaused } = declared.value ?? {}
  const places = new Map<string | undefined, Set<string>>()
  for (const { spec, node } of rows) if (node !== undefined) places.set(spec, (places.get(spec) ?? new Set<string>()).add(node))
  const nodesOf = ({ kind, name, node }: ListedSpec): readonly string[] =>
    kind === 'workload' && places.has(name) ? [...(places.get(name) ?? [])] : node === undefined ? [] : [node]
  const sorted = specs
    .map((one) => ({ ...one, state: stateOf(one) }))
    .toSorted((one, other) => byUrgency(one, other) || Number(other.kind === 'workload') - Number(one.kind === 'workload'))
  const { shown, search, pager } = usePaged('specs', sorted, (one) => [one.name, one.kind, one.state, ...nodesOf(one)].join(' '))
  const whyNone = specs.length > 0 ? 'No spec matches the filter.' : 'Nothing is declared. Try: dwcp apply'
  return (
    <Panel
      title="Specs"
      note={[isPaused && <span class="badge suspect">The loop is paused.</span>, search]}
      failure={declared.failure}
      empty={declared.value === undefined ? '' : shown.length === 0 && whyNone}
      footer={pager}
    >
      <Table columns={['Name', 'State', 'As declared', 'Node', 'Why']}>
        {shown.map((listed) => {
          const { kind, name, state, why, running = 0, workloads } = listed
          const nodes = nodesOf(listed)
          return (
            <tr key={`${kind}/${name}`}>
              <td>
                <a class="name" href={pageOf(listed)}>
                  {name}
                </a>{' '}
                {kind !== 'workload' && <span class="muted">{kind}</span>}
              </td>
              <td>
                <State state={state} />
              </td>
              <td>
                {workloads !== undefined && (
                  <span class="share">
                    <Bar part={running} whole={workloads} tone={toneOf(state)} /> {formatCount(running)}/{formatCount(workloads)}
                  </span>
                )}
              </td>
              <td>{nodes.length > 1 ? `${nodes.length} nodes` : nodes[0]}</td>
              <td class="muted prose">{why}</td>
            </tr>
          )
        })}
      </Table>
    </Panel>
  )
}

function pageOf(listed: ListedSpec): string {
  if (listed.kind === 'workload') return hrefOf(isSingle(listed) ? 'workloads' : 'specs', listed.name)
  return listed.kind === 'node' ? hrefOf('nodes', listed.name) : hrefOf('cluster')
}
