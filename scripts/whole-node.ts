// Starts a node that has the operations of all packages, and serves its API.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startCloud } from '../packages/cloud/src/index.ts'
import { startControl } from '../packages/control/src/index.ts'
import { foundCluster } from '../packages/dwcp/src/entries/security.ts'
import { type DwcpNode, startNode } from '../packages/dwcp/src/index.ts'
import { startFederation } from '../packages/federation/src/index.ts'
import { addTokenOperations, type Gateway, serveApi } from '../packages/gateway/src/index.ts'

export async function startWholeNode(): Promise<AsyncDisposable & { readonly node: DwcpNode; readonly api: Gateway }> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-api-'))
  const node = await startNode({ id: 'a', dataDirectory, plaintext: true, group: { members: ['a'] } })
  const control = startControl(node)
  addTokenOperations(node)
  const directory = join(dataDirectory, 'identity')
  await foundCluster(directory, { cluster: 'lab', nodeId: 'a' })
  const federation = await startFederation(node, control, { directory })
  const cloud = startCloud(node, control)
  const api = await serveApi(node)
  return {
    node,
    api,
    async [Symbol.asyncDispose]() {
      for (const part of [api, cloud, federation, control, node]) await part[Symbol.asyncDispose]()
      rmSync(dataDirectory, { recursive: true, force: true })
    },
  }
}
