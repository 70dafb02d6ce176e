import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import type { DwcpNode, Health, ReportedProblem } from '../src/internal.ts'
import { TestNodes } from './fleet/nodes.ts'

const problemsOf = async (node: DwcpNode, operation: string): Promise<Health['problems']> =>
  ((await node.operations.call(operation)) as Health).problems

test('reported problems show on their node and in the fleet, a shared one once, until they are over', async () => {
  const [a, b, c] = await new TestNodes().three()
  const shared = { kind: 'store', message: 'the store is full' }
  const own = a.reportProblems(() => [{ kind: 'pool', message: 'it is sold out', workload: 'w' }])
  const ofAll = [a, b].map((node) => node.reportProblems(() => [{ ...shared, isShared: true }]))
  const ofA = { kind: 'pool', message: 'a: it is sold out', node: 'a', workload: 'w' }
  expect([await problemsOf(a, 'status'), await problemsOf(c, 'status')]).toEqual([[ofA, shared], []])
  await eventually(async () => expect(await problemsOf(c, 'fleet')).toEqual(expect.arrayContaining([ofA, shared])))
  expect(await problemsOf(b, 'fleet')).toSatisfy((all: Health['problems']) => all.filter(({ kind }) => kind === 'store').length === 1)
  for (const source of [own, ...ofAll]) source[Symbol.dispose]()
  expect(await problemsOf(a, 'status')).toEqual([])

  const many = Array.from({ length: 20 }, (_, at): ReportedProblem => ({ kind: 'spec', message: `${at}` }))
  c.reportProblems(() => [...many, shared])
  c.reportProblems(() => JSON.parse('{'))
  expect((await problemsOf(c, 'status')).slice(15)).toMatchObject([
    { message: 'c: 15' },
    { message: 'c: there are 4 more problems of the kind spec' },
    { kind: 'store' },
    { kind: 'check' },
  ])
})
