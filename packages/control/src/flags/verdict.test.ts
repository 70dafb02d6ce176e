import type { FlagsOfNode } from '@dwcp/core/internal'
import { expect, test } from 'vitest'
import { sumOf, whyWorse } from './verdict.ts'

type Figures = readonly [requests: number, failedRequests: number, migrations?: number, failedMigrations?: number] | 'silent'

const survey = (...nodes: readonly Figures[]): readonly FlagsOfNode[] =>
  nodes.map((figures, at) => {
    const id = at === 0 ? 'new' : 'old'
    if (figures === 'silent') return { id, state: 'silent' }
    const [requests, failedRequests, migrations = 0, failedMigrations = 0] = figures
    return { id, state: 'obeys', counts: { requests, failedRequests, migrations, failedMigrations } }
  })
const judge = (first: readonly FlagsOfNode[], ...now: readonly Figures[]) =>
  whyWorse({ first, now: survey(...now), isNew: (id) => id === 'new', before: sumOf(first.map(({ counts }) => counts)) })
const START = survey([1000, 0], [1000, 0])

test('the new nodes do worse if they fail more requests or migrations, or fall silent', () => {
  expect(judge(START, [1100, 3], [2000, 0])).toBe('the nodes with v3 failed 3 of 100 requests, and the others 0 of 1000')
  expect(judge(START, [1000, 0, 3, 3], [1000, 0, 5, 1])).toContain('3 of 3 migrations')
  expect(judge(START, 'silent', [1000, 0])).toBe('new stopped answering')
  expect(judge(START, [20, 10], [2000, 0])).toContain('10 of 20 requests')
})

test('neither chance nor a trouble of all nodes counts against the new ones', () => {
  expect(judge(START, [1002, 2], [2000, 0])).toBeUndefined()
  expect(judge(START, [2000, 250], [2000, 200])).toBeUndefined()
  expect(judge(START, 'silent', 'silent')).toBeUndefined()
  expect(judge(survey('silent', [0, 0]), 'silent', [5, 0])).toBeUndefined()
})

test('without other nodes, the time before the rollout is the measure', () => {
  expect(judge(survey([100, 20]), [200, 40])).toBeUndefined()
  expect(judge(survey([100, 20]), [200, 80])).toContain('all nodes before the rollout 20 of 100')
})
