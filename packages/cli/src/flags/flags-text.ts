import type { FlagsOfNode, FleetFlags } from '@dwcp/core'
import { formatTable } from '../table.js'

const COMPONENT_COUNT = 6

export function flagLines({ flags, nodes, orders }: FleetFlags): readonly string[] {
  const rows = Object.entries(flags).map(([name, value]) => {
    const { by, node = '', reason = '', serial = 0 } = orders.findLast((order) => name in order.flags) ?? {}
    return [name, String(value), by === undefined ? `on ${node}` : `by ${by} on ${node}`, new Date(serial).toISOString(), reason]
  })
  return [
    ...(flags.forceV1Mode ? ['the kill switch is on; "dwcp flags restore" undoes it'] : []),
    ...(rows.length === 0 ? ['no flag is set for the fleet'] : formatTable(['flag', 'value', 'set', 'at', 'reason'], rows)),
    '',
    ...formatTable(
      ['node', 'uses'],
      nodes.map((node) => [node.id, usesText(node)]),
    ),
  ]
}

/** Says which nodes have not confirmed an order. */
export function troublesOf({ nodes }: FleetFlags): readonly string[] {
  const about = (state: FlagsOfNode['state'], text: string): readonly string[] => {
    const names = nodes.flatMap((node) => (node.state === state ? [node.id] : []))
    return names.length === 0 ? [] : [`${names.join(', ')} ${text}`]
  }
  return [
    ...about('silent', 'did not answer, and will obey once back in the fleet'),
    ...about('older', 'cannot obey: an older version reads only its own flags file'),
  ]
}

function usesText({ state, v1 = [] }: FlagsOfNode): string {
  if (state !== 'obeys') return state === 'silent' ? 'unknown: it does not answer' : 'its own flags file: it runs an older version'
  return v1.length === 0 ? 'v3' : v1.length === COMPONENT_COUNT ? 'v1' : `v3, but v1 for ${v1.join(', ')}`
}
