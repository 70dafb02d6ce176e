import { expect, test } from 'vitest'
import { FleetStatuses } from './fleet-statuses.ts'

const durable = { condition: 'running' }
const row = (node: string, epoch: number) => ({ id: 'store', node, epoch, state: 'running', durable })

function listed(rows: readonly object[], isInGroup: boolean): readonly string[] {
  const view = { workloads: () => rows, publishedAs: () => rows, metadata: () => ({ isInGroup }), isAlive: () => true }
  const parts = {
    view,
    self: 'a',
    hasGroup: true,
    ownership: { known: () => ({ epoch: 2 }) },
    migrator: { arrival: () => undefined, isBusy: () => false },
  }
  const statuses = new FleetStatuses({ ...parts, table: { status: () => ({ state: 'running', status: 'running' }) } } as never)
  return statuses.published().map(({ node }) => node)
}

test('a workload that has failed over from a frozen member is listed once', () => {
  expect(listed([row('frozen', 1), row('new', 2)], true)).toEqual(['new'])
})

test('the former owner stays listed until the new one has published, and so does a namesake outside the group', () => {
  expect(listed([row('frozen', 1)], true)).toEqual(['frozen'])
  expect(listed([row('outsider', 1), row('new', 2)], false)).toEqual(['outsider', 'new'])
})
