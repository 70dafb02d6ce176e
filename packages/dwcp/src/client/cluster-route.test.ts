import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { ClusterRoute } from './cluster-route.ts'
import type { KnownNodes } from './known-nodes.ts'

/** Follows what each cluster says, from the client's own on. @returns the clusters that were asked. */
function asked(says: Readonly<Record<string, string>>): string {
  const nodesOf = (name: string): KnownNodes => name as unknown as KnownNodes
  const route = new ClusterRoute(nodesOf('own'), new Map(['paris', 'rome'].map((name) => [name, nodesOf(name)])))
  const names: string[] = []
  let cluster: string | undefined
  do {
    names.push(route.nodes as unknown as string)
    cluster = says[names.at(-1) ?? '']
  } while (route.follow(new DwcpError(cluster ? 'ERR_CORE_HANDED_OVER' : 'ERR_CORE_WORKLOAD_ENDED', '', { details: { cluster } })))
  expect(route.nodes).toBe('own')
  return names.join(' ')
}

test('a route ends at another error, at a cluster that the client was not given, and in a circle', () => {
  expect(asked({ own: 'paris', paris: 'rome' })).toBe('own paris rome')
  expect(asked({ own: 'oslo' })).toBe('own')
  expect(asked({ own: 'paris', paris: 'oslo' })).toBe('own paris own paris')
  expect(asked({ own: 'paris', paris: 'rome', rome: 'paris' }).split(' ')).toHaveLength(9)
})
