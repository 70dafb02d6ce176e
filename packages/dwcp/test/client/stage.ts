import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import * as today from '../../src/index.ts'

export type Build = Pick<typeof today, 'connectClient' | 'startNode'>
type Security = Pick<today.NodeOptions, 'tls' | 'trust' | 'plaintext'>

/** Starts nodes and clients in this process, and closes them when the test ends. A node keeps its directory when it starts again. */
export function openStage(): {
  node(id: string, options?: Partial<today.NodeOptions>, build?: Build): Promise<today.DwcpNode>
  client(nodes: readonly today.DwcpNode[], options?: Partial<today.ClientOptions>, build?: Build): Promise<today.DwcpClient>
} {
  const root = mkdtempSync(join(tmpdir(), 'dwcp-client-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const plain = ({ tls }: Security): Security => (tls ? {} : { plaintext: true })
  return {
    async node(id, options = {}, build = today) {
      const node = await build.startNode({ id, dataDirectory: join(root, id), ...plain(options), ...options })
      onTestFinished(() => node.close())
      return node
    },
    async client(nodes, options = {}, build = today) {
      const client = await build.connectClient({
        nodes: nodes.map(({ address }) => today.formatAddress(address)),
        ...plain(options),
        ...options,
      })
      onTestFinished(() => client.close())
      return client
    },
  }
}
