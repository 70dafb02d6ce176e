import { METRICS } from './metrics.js'

const datasource = { type: 'prometheus', uid: '${datasource}' }
/** Grafana's grid has 24 columns. */
const WIDTH = 8
const HEIGHT = 8
const PER_ROW = 3

/** Returns a dashboard as the JSON that Grafana imports. Its variables choose the data source and the nodes. */
export function grafanaDashboard(): string {
  const panels = METRICS.flatMap(({ help, panel }) => (panel === undefined ? [] : [{ ...panel, help }])).map((panel, at) => ({
    id: at + 1,
    type: 'timeseries',
    title: panel.title,
    description: panel.help,
    datasource,
    gridPos: { x: (at % PER_ROW) * WIDTH, y: Math.floor(at / PER_ROW) * HEIGHT, w: WIDTH, h: HEIGHT },
    fieldConfig: { defaults: { unit: panel.unit }, overrides: [] },
    targets: [{ refId: 'A', datasource, expr: panel.query.replaceAll('$nodes', 'instance=~"$instance"'), legendFormat: panel.legend }],
  }))
  const nodes = { query: 'label_values(dwcp_node_info, instance)', refresh: 2, multi: true, includeAll: true }
  const list = [
    { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
    { name: 'instance', label: 'Nodes', type: 'query', datasource, ...nodes, current: { text: 'All', value: '$__all' } },
  ]
  const time = { from: 'now-3h', to: 'now' }
  return `${JSON.stringify({ uid: 'dwcp', title: 'DWCP', schemaVersion: 39, refresh: '30s', time, templating: { list }, panels }, null, 2)}\n`
}
