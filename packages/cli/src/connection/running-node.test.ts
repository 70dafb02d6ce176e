import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openControlSocket } from '@dwcp/base'
import { expect, onTestFinished, test } from 'vitest'
import { type NodeStatus, requireNoNamesake } from './running-node.ts'

const RUNS = { workloads: [{ id: 'web', state: 'running' }] }
const IS_OFF = { workloads: [], off: [{ id: 'web' }] }
const REFUSAL = 'several workloads have the name web'

/** Without `fleet`, the node fails to say which fleet it is in. */
async function node(id: string, status: object, fleet?: readonly string[]) {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-'))
  const view = { self: id, nodes: fleet?.map((member) => ({ id: member })), workloads: [], links: [] }
  const socket = await openControlSocket(directory, fleet === undefined ? {} : { fleet: async () => view })
  onTestFinished(async () => {
    await socket[Symbol.asyncDispose]()
    await rm(directory, { recursive: true })
  })
  return { directory, answer: { id, ...status } as NodeStatus }
}

test.each([RUNS, IS_OFF])('a name that two nodes have is taken only if they are in one fleet: %j', async (status) => {
  const a = await node('a', status, ['a', 'b'])
  await expect(requireNoNamesake('web', [a, await node('b', status, ['a', 'b'])])).resolves.toBeUndefined()
  await expect(requireNoNamesake('web', [a, await node('c', status, ['c'])])).rejects.toThrow(REFUSAL)
  await expect(requireNoNamesake('web', [a, await node('d', status)])).rejects.toThrow(REFUSAL)
})

test('a workload that runs goes before one that is off in another fleet', async () => {
  await expect(requireNoNamesake('web', [await node('a', IS_OFF, ['a']), await node('b', RUNS, ['b'])])).resolves.toBeUndefined()
})
