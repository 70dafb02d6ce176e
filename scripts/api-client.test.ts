// Tests the API with the operations of all packages. `npm test -- scripts/api-client -u` writes the types of its clients again.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { startCloud } from '../packages/cloud/src/index.ts'
import { startControl } from '../packages/control/src/index.ts'
import { type DwcpNode, foundCluster, ROLES, type Role, startNode } from '../packages/dwcp/src/index.ts'
import { startFederation } from '../packages/federation/src/index.ts'
import { addTokenOperations, type Gateway, serveApi } from '../packages/gateway/src/index.ts'
import { clientTypes } from './client-types.ts'
import { root } from './workspace.mjs'

let node: DwcpNode
let api: Gateway
beforeAll(async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-api-'))
  node = await startNode({ id: 'a', dataDirectory, plaintext: true, group: { members: ['a'] } })
  const control = startControl(node)
  addTokenOperations(node)
  const directory = join(dataDirectory, 'identity')
  await foundCluster(directory, { cluster: 'lab', nodeId: 'a' })
  const federation = await startFederation(node, control, { directory })
  const cloud = startCloud(node, control)
  api = await serveApi(node)
  return async () => {
    for (const part of [api, cloud, federation, control, node]) await part[Symbol.asyncDispose]()
    rmSync(dataDirectory, { recursive: true, force: true })
  }
}, 60_000)

test('each operation of every package refuses a caller without a token, and each role that its right does not allow', async () => {
  const least: Readonly<Record<string, Role>> = { view: 'viewer', request: 'caller', deploy: 'deployer' }
  for (const role of [undefined, ...ROLES]) {
    const made = role && ((await node.operations.call('token.create', { name: role, role })) as { token: string })
    for (const { name, right, role: needed } of node.operations.list()) {
      if (role && needed && ROLES.indexOf(role) >= ROLES.indexOf(least[right] ?? 'admin')) continue
      const response = await fetch(`${api.url}/v1/${name}`, {
        method: 'POST',
        headers: made ? { authorization: `Bearer ${made.token}` } : {},
      })
      expect([name, role, response.status]).toEqual([name, role, role ? 403 : 401])
    }
  }
})

test('the clients know which arguments released nodes would ignore', async () => {
  const rows = node.operations
    .list()
    .flatMap(({ name, newArguments }) => (newArguments ? `  '${name}': ['${newArguments.join("', '")}'],\n` : []))
  await expect(`// This file is generated from the table of operations by scripts/api-client.test.ts.

/** The arguments that nodes of a released version would ignore, by operation. */
// biome-ignore format: it is generated
export const NEW_ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
${rows.join('')}}
`).toMatchFileSnapshot(join(root, 'packages/gateway/src/client/new-arguments.ts'))
})

test('@dwcp/client has the arguments, the result and the events of each operation, and each error code', async () => {
  for (const [name, text] of Object.entries(clientTypes(node.operations.list())))
    await expect(text).toMatchFileSnapshot(join(root, `packages/client/src/${name}.ts`))
})
