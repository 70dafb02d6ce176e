// Tests the API with the operations of all packages. `npm test -- scripts/api-client -u` writes the types of its clients again.
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { type DwcpNode, ROLES, type Role } from '../packages/dwcp/src/internal.ts'
import type { Gateway } from '../packages/gateway/src/index.ts'
import { clientTypes } from './client-types.ts'
import { startWholeNode } from './whole-node.ts'
import { root } from './workspace.mjs'

let node: DwcpNode
let api: Gateway
beforeAll(async () => {
  const whole = await startWholeNode()
  node = whole.node
  api = whole.api
  return () => whole[Symbol.asyncDispose]()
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

test('@dwcp/client has the arguments, the result and the events of each operation, and each error code', async () => {
  for (const [name, text] of Object.entries(clientTypes(node.operations.list())))
    await expect(text).toMatchFileSnapshot(join(root, `packages/client/src/${name}.ts`))
})
